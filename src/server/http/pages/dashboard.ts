/** What the page at `/` loads: the dashboard of src/dashboard, in one script and one style sheet. */
import type { App } from "../services.js";
import { registerStaticFile } from "../static-files.js";

export const DASHBOARD_SCRIPT = "dashboard/main.js";
export const DASHBOARD_STYLE = "dashboard/style.css";

export function registerDashboard(app: App): void {
  registerStaticFile(app, `/${DASHBOARD_SCRIPT}`, "dashboard.js");
  registerStaticFile(app, `/${DASHBOARD_STYLE}`, "dashboard.css");
}
