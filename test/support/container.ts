/**
 * What a container engine makes of an image and its settings, without the engine: a directory tree, a network and
 * processes of its own, a user without rights, and only the variables that it is given.
 *
 * The tree is that of this machine, read-only, with the package where the image has it; `MINIKEYDB_TEST_IMAGE` names one
 * that was built as deploy/Dockerfile says.
 */
import { type ChildProcess, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { chownSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { packageRoot, repositoryRoot } from "./repository.js";

type Environment = Readonly<Record<string, string>>;

/** Of deploy/Dockerfile, its last stage. */
export interface Image {
  readonly env: Environment;
  readonly user: number;
  /** ENTRYPOINT and CMD. */
  readonly command: readonly string[];
  readonly healthCheck: readonly string[];
}

export function readImage(): Image {
  const text = readFileSync(join(repositoryRoot, "deploy/Dockerfile"), "utf8").replaceAll("\\\n", " ");
  const lines = text.slice(text.lastIndexOf("\nFROM ")).split("\n");
  const valueOf = (word: string): string =>
    lines.find((line) => line.startsWith(`${word} `))?.slice(word.length + 1) ?? "";
  const listOf = (word: string): string[] =>
    JSON.parse(/\[.*\]/.exec(valueOf(word))?.[0] ?? "[]") as string[];
  return {
    env: Object.fromEntries(
      [...valueOf("ENV").matchAll(/(\w+)=(\S+)/g)].map(([, name, value]) => [name, value]),
    ),
    user: Number(valueOf("USER").split(":")[0]),
    command: [...listOf("ENTRYPOINT"), ...listOf("CMD")],
    healthCheck: listOf("HEALTHCHECK"),
  };
}

export interface ContainerOptions {
  readonly image: Image;
  /** A directory of its own, which outlives it as a volume does. */
  readonly directory: string;
  /** On the bridge `hub`. */
  readonly address: string;
  /** Names of all containers, as /etc/hosts has them. */
  readonly hosts: string;
  readonly env: Environment;
  /** Files that its user may read and others not, by path. */
  readonly secrets: Environment;
}

const PATH = "/usr/local/bin:/usr/bin:/bin";

/** Carried out in namespaces of its own, as process 1: `$1` is the directory, `$2` where the package is installed, `$3` node. */
const MAKE_TREE = `
root=$1/root
if [ -n "$MINIKEYDB_TEST_IMAGE" ]; then
  mount --bind "$MINIKEYDB_TEST_IMAGE" $root
  touch $root/etc/hosts
else
  mount -t tmpfs tmpfs $root
  mkdir -p $root/usr $root/etc $root/opt/minikey $root/var/lib/minikey
  for each in bin lib lib64 sbin; do ln -s usr/$each $root/$each; done
  mount --bind /usr $root/usr
  mount -t tmpfs tmpfs $root/usr/local/bin
  mount --bind "$2" $root/opt/minikey
  cp "$3" $root/usr/local/bin/node
  ln -s /opt/minikey/node_modules/minikeydb/dist/bundle/main.js $root/usr/local/bin/minikey
  touch $root/etc/hosts
fi
mkdir -p $root/proc $root/dev $root/tmp $root/run
mount --bind $1/hosts $root/etc/hosts
mount --bind $1/volume $root/var/lib/minikey
mount -t proc proc $root/proc
mount --rbind /dev $root/dev
mount -t tmpfs -o mode=1777 tmpfs $root/tmp
mount --bind $1/run $root/run
mount -o remount,bind,ro $root
echo ready
read go
shift 3
exec chroot $root "$@"
`;

export class Container {
  readonly #options: ContainerOptions;
  readonly #process: ChildProcess;
  readonly #ended: Promise<number | null>;
  /** Of the process that is the first in the container. */
  #pid = 0;

  private constructor(options: ContainerOptions) {
    this.#options = options;
    const { directory, image } = options;
    const namespaces = ["--net", "--mount", "--pid", "--fork"];
    const tree = ["sh", "-ec", MAKE_TREE, "sh", directory, join(packageRoot, "../.."), process.execPath];
    this.#process = spawn("unshare", [...namespaces, ...tree, ...this.#asUser(image.command)], {
      stdio: ["pipe", "pipe", "inherit"],
    });
    this.#ended = once(this.#process, "exit").then(([code]) => code as number | null);
  }

  static async start(options: ContainerOptions): Promise<Container> {
    const { directory, address, hosts, secrets, image } = options;
    for (const name of ["root", "run", "volume"]) mkdirSync(join(directory, name), { recursive: true });
    // As a volume is made from the image.
    chownSync(join(directory, "volume"), image.user, image.user);
    writeFileSync(join(directory, "hosts"), `127.0.0.1 localhost\n${hosts}`);
    for (const [path, text] of Object.entries(secrets)) {
      const file = join(directory, path);
      mkdirSync(join(file, ".."), { recursive: true });
      writeFileSync(file, text, { mode: 0o440 });
      chownSync(file, 0, image.user);
    }
    const container = new Container(options);
    await once(container.#process.stdout!, "data");
    container.#connect(address);
    container.#process.stdin?.end("go\n");
    return container;
  }

  #connect(address: string): void {
    const { pid } = this.#process;
    this.#pid = Number(readFileSync(`/proc/${pid}/task/${pid}/children`, "utf8"));
    const link = `v${address.split(".").at(-1)}`;
    // The kernel takes its time to remove that of an earlier container. If it is there still after this, adding fails.
    spawnSync("ip", ["link", "delete", link]);
    run(`ip link add ${link} type veth peer name eth0 netns ${this.#pid}; ip link set ${link} master hub up`);
    const inside = `ip link set lo up; ip addr add ${address}/24 dev eth0; ip link set eth0 up`;
    run(`nsenter --net=/proc/${this.#pid}/ns/net sh -ec "${inside}"`);
  }

  /** A command inside, as `docker exec` and `kubectl exec` run it. */
  exec(command: readonly string[]): {
    readonly status: number | null;
    readonly out: string;
    readonly err: string;
  } {
    const inside = ["--target", `${this.#pid}`, "--net", "--mount", "--pid", "--root", "--wd"];
    const { status, stdout, stderr } = spawnSync("nsenter", [...inside, ...this.#asUser(command)], {
      encoding: "utf8",
      timeout: 20_000,
    });
    return { status, out: stdout, err: stderr };
  }

  /** Resolves with its exit status. */
  async stop(): Promise<number | null> {
    process.kill(this.#pid, "SIGTERM");
    return await this.#ended;
  }

  #asUser(command: readonly string[]): string[] {
    const { image, env } = this.#options;
    const user = [`--reuid=${image.user}`, `--regid=${image.user}`, "--clear-groups"];
    const rights = ["--bounding-set=-all", "--inh-caps=-all", "--no-new-privs"];
    const variables = Object.entries({ PATH, ...image.env, ...env }).map(
      ([name, value]) => `${name}=${value}`,
    );
    return ["setpriv", ...user, ...rights, "env", "-i", ...variables, ...command];
  }
}

function run(command: string): void {
  const { status, stderr } = spawnSync("sh", ["-ec", command], { encoding: "utf8" });
  if (status !== 0) throw new Error(`${command}: ${stderr}`);
}
