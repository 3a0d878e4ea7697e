/** What the descriptions of routes are made of. */

export type Schema = Readonly<Record<string, unknown>>;

/** The JSON that a schema describes, as a type; `unknown` for what takes more than `const`, `type`, `items` and `object`. */
export type Described<Of> = Of extends { const: infer Value }
  ? Value
  : Of extends { type: "array"; items: infer Item }
    ? readonly Described<Item>[]
    : Of extends { properties: infer Properties; required: readonly (infer Needed)[] }
      ? Members<Properties, Needed>
      : Of extends { type: infer Type }
        ? Scalar<Type extends readonly (infer Name)[] ? Name : Type>
        : unknown;

type Members<Properties, Needed> = {
  readonly [Name in Extract<keyof Properties, Needed>]: Described<Properties[Name]>;
} & { readonly [Name in Exclude<keyof Properties, Needed>]?: Described<Properties[Name]> };

type Scalars = { string: string; integer: number; number: number; boolean: boolean; null: null };
type Scalar<Name> = Name extends keyof Scalars ? Scalars[Name] : unknown;

export const text = { type: "string" } as const;
export const integer = { type: "integer" } as const;
export const ref = (name: string): Schema => ({ $ref: `${name}#` });
export const object = <
  const Properties extends Schema,
  const Needed extends string = keyof Properties & string,
>(
  properties: Properties,
  required: readonly Needed[] = Object.keys(properties) as Needed[],
) => ({ type: "object", properties, required }) as const;
export const withOptional = (schema: Schema, optional: Schema): Schema => ({
  ...schema,
  properties: { ...(schema["properties"] as Schema), ...optional },
});
export const status = <Word extends string>(word: Word) => ({ type: "string", const: word }) as const;
export const json = (description: string, schema: Schema): Schema => ({
  description,
  content: { "application/json": { schema } },
});

const ERROR_TEXTS: Readonly<Record<number, string>> = {
  400: "The request is wrong; the text names what",
  403: "Called by a name that is not the node's, or by a page of another origin",
  404: "There is no such key, keyspace or path",
  409: "It exists already",
  412: "The version is another one",
  413: "The value is too large",
  415: "The body's media type is not accepted",
  422: "It cannot be computed; the text names the operation or the variable",
  429: "Overloaded: nothing was done, try again",
  503: "No majority can be reached, or the node is starting or stopping; see Retry-After",
  504: "Timed out: the write may or may not have happened",
  507: "The keyspace is in memory, and a node has none left: nothing was done",
};

export const errors = (...codes: readonly number[]): Schema =>
  Object.fromEntries([403, ...codes].map((code) => [code, json(ERROR_TEXTS[code], ref("Error"))]));

export const READ_ERRORS = [400, 404, 429, 503] as const;
export const WRITE_ERRORS = [400, 404, 412, 429, 503, 504] as const;
