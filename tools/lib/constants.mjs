/**
 * Makes the product's constants `const` again in a bundle. esbuild declares all that is at a module's top with `var`; V8 then
 * loads and checks each number, table, class and arrow function wherever it is used (docs/adr/0040).
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";

/** esbuild begins each module with its path. */
const BEFORE_MODULE = /^(?=\/\/ \S+\.(?:[cm]?js|ts|json)$)/m;
const OWN_MODULE = /^\/\/ (src\/\S+\.ts)\n/;
const CONSTANT = /^(?:export )?(?:const|(?:abstract )?class) (\w+)/gm;
const VARIABLE = /^(?:export )?(?:let|var) /m;

/** `text` was bundled from the sources in `root`. */
export function restoreConstants(root, text) {
  const restored = text.split(BEFORE_MODULE).map((bundled) => {
    const [, source] = OWN_MODULE.exec(bundled) ?? [];
    return source === undefined ? bundled : withConstants(bundled, readFileSync(join(root, source), "utf8"));
  });
  return restored.join("");
}

/** A name gets a number where another module has it too. So a module with any variable is left alone: it could be mistaken. */
function withConstants(bundled, source) {
  if (VARIABLE.test(source)) return bundled;
  const constants = new Set([...source.matchAll(CONSTANT)].map(([, name]) => withoutNumber(name)));
  return bundled.replace(/^var (\w+) = /gm, (declaration, name) =>
    constants.has(withoutNumber(name)) ? `const ${name} = ` : declaration,
  );
}

const withoutNumber = (name) => name.replace(/\d+$/, "");
