/** Which page is shown: `#keys?keyspace=default&key=a` names it and what it shows, so that a link leads there. */
import { useLayoutEffect, useState } from "preact/hooks";

export interface Route {
  readonly page: string;
  readonly parameters: URLSearchParams;
}

function currentRoute(): Route {
  const [page = "", query = ""] = location.hash.slice(1).split("?");
  return { page, parameters: new URLSearchParams(query) };
}

export function linkTo(page: string, parameters: Readonly<Record<string, string>> = {}): string {
  const query = new URLSearchParams(parameters).toString();
  return query === "" ? `#${page}` : `#${page}?${query}`;
}

export function goTo(page: string, parameters: Readonly<Record<string, string>> = {}): void {
  location.hash = linkTo(page, parameters);
}

export function useRoute(): Route {
  const [route, setRoute] = useState(currentRoute);
  // At once: what is chosen before the page is drawn would be missed.
  useLayoutEffect(() => {
    const onChange = () => setRoute(currentRoute());
    addEventListener("hashchange", onChange);
    return () => removeEventListener("hashchange", onChange);
  }, []);
  return route;
}
