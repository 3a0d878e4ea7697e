/** Small files of a data directory that are replaced as a whole: durably, and in one step. */
import { allocBytes, utf8ToBytes } from "../core/bytes.js";
import type { Disk } from "../ports/disk.js";
import { onDisk } from "./log/failures.js";

/** Undefined when there is no such file in the data directory itself. Rejects with `DISK_FAILED`. */
export function readTextFile(disk: Disk, name: string): Promise<string | undefined> {
  return onDisk("read", name, read(disk, name));
}

/** Rejects with `DISK_FAILED`. */
export function replaceTextFile(disk: Disk, name: string, text: string): Promise<void> {
  return onDisk("write", name, replace(disk, name, text));
}

async function read(disk: Disk, name: string): Promise<string | undefined> {
  if (!(await disk.list("")).includes(name)) return undefined;
  const file = await disk.open(name);
  try {
    const bytes = allocBytes(await file.sizeBytes());
    await file.read(bytes, 0);
    return bytes.utf8Slice();
  } finally {
    await file.close();
  }
}

async function replace(disk: Disk, name: string, text: string): Promise<void> {
  const temporary = `${name}.new`;
  const file = await disk.open(temporary, { create: true });
  try {
    await file.truncate(0);
    await file.write([utf8ToBytes(text)], 0);
    await file.sync();
  } finally {
    await file.close();
  }
  await disk.rename(temporary, name);
  await disk.syncDirectory("");
}
