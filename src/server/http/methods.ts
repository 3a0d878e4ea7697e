/** Which methods a path takes: for the `Allow` of a 405, which the router does not tell. */

export interface DeclaredRoute {
  /** As declared: `/kv/*`, `/keyspaces/:keyspace`. */
  readonly url: string;
  readonly methods: readonly string[];
}

/** What it returns gives a path's methods, sorted; none when no route matches. */
export function allowedMethodsBy(routes: readonly DeclaredRoute[]): (path: string) => string[] {
  const patterns = routes.map(({ url, methods }) => ({ pattern: toPattern(url), methods }));
  return (path) => {
    const matching = patterns.filter(({ pattern }) => pattern.test(path));
    return [...new Set(matching.flatMap(({ methods }) => methods))].sort();
  };
}

const toPattern = (url: string): RegExp =>
  new RegExp(
    `^${url.replaceAll(/[.+]/g, String.raw`\$&`).replaceAll(/:\w+/g, "[^/]+").replaceAll("*", ".*")}$`,
  );
