/** `notify-keyspace-events` out of a backup. A cluster that has classes of its own keeps them. */
import { parseEventClasses } from "../../commands/events/event-classes.js";
import { MinikeyError } from "../../core/errors.js";
import type { NotificationControl } from "../../node/protocol/pubsub-control.js";
import { restoreAfterKeys } from "./after-keys.js";

/** Throws `DATA_NEWER` for what `CONFIG SET` of this version does not store: to be asked before anything is changed. */
export function checkClasses(classes: string): void {
  if (parseEventClasses(classes) === classes && !classes.includes("m")) return;
  throw new MinikeyError(
    "DATA_NEWER",
    "the backup has classes of notify-keyspace-events that this version does not know: " +
      "restore it with the one that wrote it, or one keyspace after the other (--keyspace NAME)",
  );
}

export async function restoreNotifications(
  notifications: NotificationControl,
  classes: string,
): Promise<void> {
  const advice = `set it by CONFIG SET notify-keyspace-events '${classes}'`;
  await restoreAfterKeys("notify-keyspace-events", advice, async () => await notifications.setIfOff(classes));
}
