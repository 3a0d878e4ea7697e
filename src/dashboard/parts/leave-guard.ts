/** What is typed lives in the page's memory only: the browser asks before a reload, a link or a closed tab loses it. */
import { useLayoutEffect } from "preact/hooks";

/** `hasUnsaved` is asked when the page is about to be left. */
export function useLeaveGuard(hasUnsaved: () => boolean): void {
  useLayoutEffect(() => {
    const onLeave = (event: BeforeUnloadEvent) => {
      if (hasUnsaved()) event.preventDefault();
    };
    addEventListener("beforeunload", onLeave);
    return () => removeEventListener("beforeunload", onLeave);
  }, [hasUnsaved]);
}
