/**
 * Puts the product and most of its packages together into few files: a node starts with half the work, for the rest
 * was Node.js looking for modules.
 *
 * ```
 * dist/bundle/main.js            the command `minikey`
 *             index.js           the library: `import … from "minikeydb"`
 *             program.cjs        `minikey start` in one script, which V8 need not compile each time
 *             index.cjs          the same for `require`, in one file: test runners load it where they load no others
 *             in-bundle.js       the same for a bundler, which puts it into a program's own bundle
 *             node-thread.js     a node with peers inside a program, which the library starts in a thread
 *             writer-thread.js   which the LMDB engine starts, and looks for beside itself
 *             preload-thread.js  the same, while its data are not in memory
 *             liblua5.1.wasm     which runs scripts, and is loaded for the first
 *             *.gz               what the pages / and /docs load, compressed
 *             licenses.txt       of the packages that are in it
 *             …                  what they share, and what is loaded when it is asked for
 * ```
 */
import {
  copyFileSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { createRequire } from "node:module";
import { basename, dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { gzipSync } from "node:zlib";
import { restoreConstants } from "./constants.mjs";
import { blankOut } from "./source.mjs";

const ENTRIES = {
  main: "src/cli/main.ts",
  index: "src/client/index.ts",
  "node-thread": "src/client/thread/node-thread.ts",
  "writer-thread": "src/platform/lmdb/writer-thread.ts",
  "preload-thread": "src/platform/lmdb/preload/preload-thread.ts",
};

/**
 * What stands for itself, since it may end up far from the other files. Each shares nothing with them, not even classes.
 */
const PROGRAM = "src/cli/program.ts";
const SCRIPT = {
  outExtension: { ".js": ".cjs" },
  format: "cjs",
  define: { "import.meta.url": "importMetaUrl" },
  // The directive counts only before all else.
  banner: { js: '"use strict"; const importMetaUrl = require("node:url").pathToFileURL(__filename).href;' },
};
const SINGLE_FILES = [
  {
    ...SCRIPT,
    entryPoints: { index: "src/client/index.ts" },
    // A test runner that has globals of its own can `require` in them, and not `import`.
    supported: { "dynamic-import": false },
  },
  {
    ...SCRIPT,
    entryPoints: { program: "src/cli/start/start-script.ts" },
    // All licences are in one file.
    legalComments: "none",
  },
  { entryPoints: { "in-bundle": "src/client/in-bundle.ts" }, format: "esm" },
];

/** Files of an earlier build stay for so long: what still runs from them may load more of them. */
const KEPT_MS = 24 * 60 * 60_000;

const LICENSES = "licenses.txt";

/** Of /docs. */
const DOCS_PACKAGE = "node_modules/swagger-ui-dist";
const DOCS_FILES = ["swagger-ui.css", "swagger-ui-bundle.js"];
/** Of the dashboard: one script and one style sheet. */
const DASHBOARD = { "dashboard.js": "src/dashboard/main.tsx", "dashboard.css": "src/dashboard/style.css" };
/** src/server/http/static-files.ts looks for what pages load beside itself, wherever it is. */
const PAGE_DIRECTORIES = ["dist/bundle", "dist/src/server/http"];

/** Lua, as src/scripts/wasm.ts looks for it: beside itself. */
const LUA_PACKAGE = "node_modules/wasmoon-lua5.1";
const LUA = "liblua5.1.wasm";
const LUA_DIRECTORIES = ["dist/bundle", "dist/src/scripts"];

/** The loader of LMDB's compiled part, and what is in its place. */
const BINARY_LOADER = { "node-gyp-build-optional-packages": "./src/platform/lmdb/native-binary.ts" };

/** What the command imports late is no part of the script of `start`: these are modules that `main.js` loads. */
function lateSubcommands(root) {
  const read = (path) => readFileSync(join(root, path), "utf8");
  const program = read(PROGRAM);
  const groups = [...program.matchAll(/from "\.\/(subcommands\/[^"]+)\.js"/g)];
  const text = [program, ...groups.map(([, path]) => read(`src/cli/${path}.ts`))].join("");
  // With a wildcard esbuild goes by the path as it is written: the script imports `start` by another.
  return [...text.matchAll(/import\("(\.\.?\/[^"]+)\.js"\)/g)].map(([, path]) => `*${path}.js`);
}

/** 0 where there is none. */
const changedMs = (path) => statSync(path, { throwIfNoEntry: false })?.mtimeMs ?? 0;
const readJson = (path) => JSON.parse(readFileSync(path, "utf8"));

/**
 * Bundles the sources of `root` unless neither they nor the packages have changed since the last time. All packages
 * that the sources import go in: what users install beside it is LMDB's compiled part, and nothing else.
 * Returns what is wrong, or "".
 */
export function bundle(root) {
  const directory = join(root, "dist/bundle");
  if (isUpToDate(root, directory)) return "";
  // Not above: it may not be installed yet.
  const { buildSync, formatMessagesSync } = createRequire(join(root, "package.json"))("esbuild");
  try {
    const common = {
      absWorkingDir: root,
      outdir: directory,
      bundle: true,
      platform: "node",
      target: "node20",
      alias: BINARY_LOADER,
      // For the licences: where node_modules is a link, its packages still have their names.
      preserveSymlinks: true,
      metafile: true,
      write: false,
      logLevel: "silent",
    };
    const { metafile, outputFiles } = buildSync({
      ...common,
      entryPoints: ENTRIES,
      splitting: true,
      format: "esm",
      // Older packages ask for parts of Node.js this way.
      banner: {
        js: 'import * as module from "node:module"; const require = module.createRequire(import.meta.url);',
      },
    });
    const external = lateSubcommands(root);
    const singles = SINGLE_FILES.flatMap(
      (options) => buildSync({ ...common, external, ...options }).outputFiles,
    );
    const misread = findMisreadImports(root, metafile.inputs);
    if (misread.length > 0) return misread.join("\n");
    const scripts = [...outputFiles, ...singles].map((file) => writeScript(root, file));
    const dashboard = buildDashboard(root, buildSync);
    const current = [...scripts, ...writePages(root, dashboard.files), LUA];
    for (const place of LUA_DIRECTORIES) {
      mkdirSync(join(root, place), { recursive: true });
      copyFileSync(join(root, LUA_PACKAGE, "dist", LUA), join(root, place, LUA));
    }
    removeOld(root, directory, new Set(current));
    // Last: by it the bundle is known to be whole.
    const licenses = licensesOf(root, [
      ...Object.keys(metafile.inputs),
      ...dashboard.inputs,
      `${DOCS_PACKAGE}/`,
      `${LUA_PACKAGE}/`,
    ]);
    writeFileSync(join(directory, LICENSES), licenses);
    return "";
  } catch (error) {
    return formatMessagesSync(error.errors ?? [{ text: String(error) }], { kind: "error" }).join("");
  }
}

const escapeCharacter = (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`;

/** V8 keeps and reads such a text in half the memory. What is beyond ASCII stands in comments, where it means nothing. */
const inAscii = (text) => text.replace(/[\u0080-\uffff]/g, escapeCharacter);

/** Returns the file's name. One that has not changed is left alone: a node may be loading it. */
function writeScript(root, { path, text }) {
  const name = basename(path);
  const script = restoreConstants(root, name === "program.cjs" ? inAscii(text) : text);
  mkdirSync(dirname(path), { recursive: true });
  if (!existsSync(path) || readFileSync(path, "utf8") !== script) {
    writeFileSync(path, script, { mode: script.startsWith("#!") ? 0o777 : 0o666 });
  }
  return name;
}

/**
 * What the sources import of a CommonJS package while they run is its default in a bundle, and nothing else; Node.js
 * finds names as well. So that both do the same, only `const { default: x } = await import("package")` is allowed: a
 * module with ordinary imports of the names, which is itself loaded late, does the rest. One line a problem.
 */
function findMisreadImports(root, inputs) {
  const problems = [];
  for (const [path, { imports }] of Object.entries(inputs)) {
    if (!path.startsWith("src/")) continue;
    const late = imports.filter(({ kind, external }) => kind === "dynamic-import" && !external);
    for (const { path: target, original } of late) {
      if (inputs[target].format !== "cjs") continue;
      const text = blankOut(readFileSync(join(root, path), "utf8"), { keepStrings: true });
      const all = text.split(`import("${original}")`).length;
      const ofDefault = text.split(
        new RegExp(`\\{ default: \\w+ \\} = await import\\("${original}"\\)`),
      ).length;
      if (all === 1 || ofDefault < all)
        problems.push(`${path}: import("${original}") gives only a default once it is bundled`);
    }
  }
  return problems;
}

function buildDashboard(root, buildSync) {
  const built = Object.entries(DASHBOARD).map(([name, source]) => [
    name,
    buildSync({
      absWorkingDir: root,
      entryPoints: [source],
      outfile: name,
      write: false,
      bundle: true,
      minify: true,
      metafile: true,
      preserveSymlinks: true,
      format: "esm",
      target: "es2022",
      jsx: "automatic",
      jsxImportSource: "preact",
      // All licences are in one file.
      legalComments: "none",
      logLevel: "silent",
    }),
  ]);
  return {
    files: built.map(([name, { outputFiles }]) => [name, outputFiles[0].contents]),
    inputs: built.flatMap(([, { metafile }]) => Object.keys(metafile.inputs)),
  };
}

/** Returns the names of the files. */
function writePages(root, dashboardFiles) {
  const docsFiles = DOCS_FILES.map((name) => [name, readFileSync(join(root, DOCS_PACKAGE, name))]);
  const files = [...docsFiles, ...dashboardFiles];
  for (const [name, content] of files) {
    const bytes = gzipSync(content, { level: 9 });
    for (const directory of PAGE_DIRECTORIES) {
      mkdirSync(join(root, directory), { recursive: true });
      writeFileSync(join(root, directory, `${name}.gz`), bytes);
    }
  }
  return files.map(([name]) => `${name}.gz`);
}

function isUpToDate(root, directory) {
  if (!Object.keys(ENTRIES).every((name) => existsSync(join(directory, `${name}.js`)))) return false;
  const states = join(root, "dist/.tsbuild");
  const inputs = [
    fileURLToPath(import.meta.url),
    fileURLToPath(new URL("constants.mjs", import.meta.url)),
    join(root, "package.json"),
    join(root, "node_modules/.package-lock.json"),
    join(root, DASHBOARD["dashboard.css"]),
    ...readdirSync(states).map((name) => join(states, name)),
  ];
  const builtMs = changedMs(join(directory, LICENSES));
  return inputs.every((path) => changedMs(path) < builtMs);
}

/** Removes what is not `current` and was replaced long ago; when that was, is kept beside the directory. */
function removeOld(root, directory, current) {
  const notes = join(root, "dist/replaced.json");
  const replacedMs = readNotes(notes);
  const kept = {};
  for (const name of readdirSync(directory)) {
    if (current.has(name) || name === LICENSES) continue;
    const sinceMs = replacedMs[name] ?? Date.now();
    if (sinceMs < Date.now() - KEPT_MS) rmSync(join(directory, name));
    else kept[name] = sinceMs;
  }
  writeFileSync(notes, JSON.stringify(kept));
}

/** Lost or cut short, they say nothing: all that is there counts as replaced just now. */
function readNotes(path) {
  try {
    return readJson(path);
  } catch {
    return {};
  }
}

/** Of the packages that the files belong to: each with its name, version and texts. */
function licensesOf(root, files) {
  const packages = files.flatMap(
    (file) => /^node_modules\/(?:.*\/node_modules\/)?(?:@[^/]+\/)?[^/]+/.exec(file) ?? [],
  );
  return [...new Set(packages)]
    .map((path) => {
      const { name, version, license } = readJson(join(root, path, "package.json"));
      const texts = readdirSync(join(root, path))
        .filter((file) => /^(?:licen[cs]e|notice)|bundle\.js\.license/i.test(file))
        .map((file) => readFileSync(join(root, path, file), "utf8").trim());
      return `${name} ${version}\n\n${texts.join("\n\n") || `License: ${license}`}\n`;
    })
    .join(`\n${"-".repeat(80)}\n\n`);
}
