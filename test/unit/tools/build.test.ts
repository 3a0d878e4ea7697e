/** `npm run build`, on a small product. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { cpSync, existsSync, mkdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { describe, it, type TestContext } from "node:test";
import { repositoryRoot } from "../../support/repository.js";
import { makeTempDir } from "../../support/temp-dir.js";

const LAYERS = ["core", "platform", "dashboard", "client", "cli"];

const SOURCES: Readonly<Record<string, string>> = {
  "core/old.ts": "export const old = 1;\n",
  "platform/lmdb/writer-thread.ts": "export const thread = 1;\n",
  "platform/lmdb/preload/preload-thread.ts": "export const thread = 1;\n",
  "client/index.ts": 'export const library = (): Promise<unknown> => import("../core/old.js");\n',
  "client/in-bundle.ts": "export const inBundle = 1;\n",
  "client/thread/node-thread.ts": "export const thread = 1;\n",
  "cli/program.ts": "export const run = 1;\n",
  "cli/start/start-script.ts": 'export { run } from "../program.js";\n',
  "dashboard/main.tsx": "export {};\n",
  "dashboard/style.css": "p { margin: 0 }\n",
  "cli/main.ts": '#!/usr/bin/env node\nconsole.log("runs");\n',
};

class Product {
  readonly root: string;

  constructor(t: TestContext) {
    this.root = makeTempDir(t, "minikey-tools");
    const kept = ["tools", "tsconfig.base.json", "package.json", "package-lock.json"];
    for (const name of kept) cpSync(join(repositoryRoot, name), this.pathOf(name), { recursive: true });
    symlinkSync(join(repositoryRoot, "node_modules"), this.pathOf("node_modules"));
    const layers: Record<string, unknown> = {};
    LAYERS.forEach((name, i) => {
      const uses = LAYERS.slice(0, i);
      layers[name] = { pure: false, uses };
      this.write(`src/${name}/tsconfig.json`, {
        extends: "../../tsconfig.base.json",
        compilerOptions: {
          rootDir: ".",
          outDir: `../../dist/src/${name}`,
          tsBuildInfoFile: `../../dist/.tsbuild/${name}.tsbuildinfo`,
          types: ["node"],
        },
        references: uses.map((used) => ({ path: `../${used}` })),
      });
    });
    this.write("tools/layers.json", layers);
    this.write("tsconfig.json", { references: LAYERS.map((name) => ({ path: `src/${name}` })) });
    for (const [path, text] of Object.entries(SOURCES)) this.write(`src/${path}`, text);
  }

  pathOf(path: string): string {
    return join(this.root, path);
  }

  write(path: string, content: unknown): void {
    mkdirSync(dirname(this.pathOf(path)), { recursive: true });
    writeFileSync(this.pathOf(path), typeof content === "string" ? content : JSON.stringify(content));
  }

  build(...args: string[]): void {
    const { status, stderr } = this.tryToBuild(...args);
    assert.equal(status, 0, stderr);
    const { stdout } = spawnSync(process.execPath, [this.pathOf("dist/bundle/main.js")], {
      encoding: "utf8",
    });
    assert.equal(stdout, "runs\n");
  }

  tryToBuild(...args: string[]): { status: number | null; stderr: string } {
    return spawnSync(process.execPath, [this.pathOf("tools/build.mjs"), ...args], { encoding: "utf8" });
  }

  /** Of the file that is removed: what it was compiled to, and a part of the bundle. */
  isOldLeft(): [boolean, boolean] {
    const kept = JSON.parse(readFileSync(this.pathOf("dist/replaced.json"), "utf8")) as object;
    return [existsSync(this.pathOf("dist/src/core/old.js")), Object.keys(kept).length > 0];
  }
}

describe("npm run build", () => {
  it("keeps what nodes may still run from, and leaves nothing of it when it builds anew", (t) => {
    const product = new Product(t);
    product.build();
    rmSync(product.pathOf("src/core/old.ts"));
    product.write("src/core/new.ts", "export const old = 2;\n");
    product.write("src/client/index.ts", SOURCES["client/index.ts"]?.replace("old.js", "new.js"));
    product.build();
    assert.deepEqual(product.isOldLeft(), [true, true]);
    product.build("--anew");
    assert.deepEqual(product.isOldLeft(), [false, false]);
  });

  it("refuses an import that gives other names in the bundle than in Node.js", (t) => {
    const product = new Product(t);
    const layers = JSON.parse(readFileSync(product.pathOf("tools/layers.json"), "utf8")) as object;
    const cli = { pure: false, uses: LAYERS.slice(0, -1), packages: ["yaml"] };
    product.write("tools/layers.json", { ...layers, cli });
    product.write("src/cli/main.ts", 'const { LineCounter } = await import("yaml");\nnew LineCounter();\n');
    const { status, stderr } = product.tryToBuild();
    assert.equal(status, 1);
    assert.match(stderr, /^src\/cli\/main\.ts: import\("yaml"\) gives only a default once it is bundled$/m);
  });

  it("leaves constants constant, and variables variable", (t) => {
    const product = new Product(t);
    product.write("src/core/old.ts", 'export const word = ["ru"];\nexport class Word {}\n');
    product.write(
      "src/cli/main.ts",
      `import * as old from "../core/old.js";
const word1 = "s";
let word = "n";
word += word1;
console.log(old.word[0] + word);
export const kind = old.Word;
`,
    );
    product.write("src/client/index.ts", "export {};\n");
    product.build();
    const bundled = readFileSync(product.pathOf("dist/bundle/main.js"), "utf8");
    assert.match(bundled, /^const word\d* = \["ru"\];\nconst Word = class/m);
  });

  it("goes on after a build that was cut off", (t) => {
    const product = new Product(t);
    product.build();
    product.write("dist/replaced.json", "");
    rmSync(product.pathOf("dist/bundle/licenses.txt"));
    product.build();
    assert.deepEqual(product.isOldLeft(), [true, false]);
  });
});
