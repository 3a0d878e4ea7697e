/** Keyspace notifications, as the parts of a node see them that carry writes out (docs/adr/0033). */
import type { EventRecorder } from "../../commands/types.js";
import type { KeyspaceId } from "../../core/ids.js";

export interface EventSink {
  /** All that a write looks at while notifications are off. */
  readonly isOn: boolean;
  newLog(): EventRecorder;
  /** To be called once the writes that the events are about have taken effect. The log must not change any more. */
  publish(keyspace: KeyspaceId, log: EventRecorder): void;
}
