/**
 * A file that is there under its name when it is whole, and never before: written beside, made durable, then renamed. One
 * that is there already stays as it is.
 */

import { randomBytes } from "node:crypto";
import { type FileHandle, link, open, rename, stat, statfs, unlink } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import { MinikeyError } from "../../core/errors.js";
import { UNSYNCED_BYTES_MAX } from "../../ports/disk.js";

const REASONS: Readonly<Record<string, string>> = {
  ENOSPC: "the disk is full",
  EDQUOT: "the disk quota is used up",
  EACCES: "permission denied",
  EROFS: "it cannot be written to",
  ENOENT: "no such directory",
  EFBIG: "the file grows larger than the system allows",
};

const reasonOf = (error: unknown): string => {
  const { code = "", message } = error as NodeJS.ErrnoException;
  return REASONS[code] ?? message;
};

const failure = (message: string): MinikeyError =>
  new MinikeyError("DISK_FAILED", message, { outcome: "not-applied" });

/** Others of the machine may not read it: it holds the keys of all users, and what proves their passwords. */
const MODE = 0o600;
/** As statfs(2) has it. A mounted bucket uploads the whole file at each sync, or ends it there. */
const FUSE = 0x6573_5546;

export class NewFile {
  readonly #path: string;
  readonly #partPath: string;
  readonly #handle: FileHandle;
  readonly #unsyncedBytesMax: number;
  #unsyncedBytes = 0;

  private constructor(path: string, partPath: string, handle: FileHandle, unsyncedBytesMax: number) {
    this.#path = path;
    this.#partPath = partPath;
    this.#handle = handle;
    this.#unsyncedBytesMax = unsyncedBytesMax;
  }

  /** Fails when there is a file of that name, or none can be made. */
  static async create(path: string): Promise<NewFile> {
    if (await isThere(path)) throw existsAlready(path);
    const partPath = join(dirname(path), `.${basename(path)}.${randomBytes(4).toString("hex")}.part`);
    try {
      // Only a hint: `open` says what is wrong with the directory.
      const fileSystem = await statfs(dirname(path)).catch(() => undefined);
      const unsyncedBytesMax = fileSystem?.type === FUSE ? Number.POSITIVE_INFINITY : UNSYNCED_BYTES_MAX;
      return new NewFile(path, partPath, await open(partPath, "wx", MODE), unsyncedBytesMax);
    } catch (error) {
      throw failure(`cannot write ${path}: ${reasonOf(error)}`);
    }
  }

  async write(bytes: Uint8Array): Promise<void> {
    try {
      for (let at = 0; at < bytes.length; ) {
        at += (await this.#handle.write(bytes, at, bytes.length - at)).bytesWritten;
      }
      this.#unsyncedBytes += bytes.length;
      if (this.#unsyncedBytes < this.#unsyncedBytesMax) return;
      this.#unsyncedBytes = 0;
      await this.#handle.datasync();
    } catch (error) {
      throw this.#failure(error);
    }
  }

  /** The file is whole: it gets its name. */
  async finish(): Promise<void> {
    try {
      await this.#handle.sync();
      await this.#handle.close();
      await this.#giveName();
      await syncDirectory(dirname(this.#path));
    } catch (error) {
      throw error instanceof MinikeyError ? error : this.#failure(error);
    }
  }

  /** Leaves nothing behind. Harmless when the file has its name. */
  async discard(): Promise<void> {
    await this.#handle.close().catch(() => undefined);
    await unlink(this.#partPath).catch(() => undefined);
  }

  /** A second name, and not a rename, which would replace a file that has come meanwhile. */
  async #giveName(): Promise<void> {
    try {
      await link(this.#partPath, this.#path);
      await unlink(this.#partPath);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === "EEXIST") throw existsAlready(this.#path);
      // Some file systems know no second names.
      if (await isThere(this.#path)) throw existsAlready(this.#path);
      await rename(this.#partPath, this.#path);
    }
  }

  #failure(error: unknown): MinikeyError {
    return failure(`cannot write ${this.#path}: ${reasonOf(error)}; nothing is left of it`);
  }
}

const existsAlready = (path: string): MinikeyError =>
  failure(`${path} exists already, and a backup overwrites nothing: name another file`);

async function isThere(path: string): Promise<boolean> {
  try {
    await stat(path);
    return true;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return false;
    throw failure(`cannot write ${path}: ${reasonOf(error)}`);
  }
}

/** The name is durable, too. Some systems open no directories. */
async function syncDirectory(path: string): Promise<void> {
  const directory = await open(path, "r").catch(() => undefined);
  try {
    await directory?.sync().catch(() => undefined);
  } finally {
    await directory?.close();
  }
}
