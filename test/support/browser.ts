/** Chromium as a user has it, driven by playwright-core; what its pages complain about is collected. */
import { existsSync } from "node:fs";
import { delimiter, join } from "node:path";
import { type Browser, chromium, type Page } from "playwright-core";

const PROGRAMS = ["chromium", "chromium-browser", "google-chrome"];

function findBrowser(): string | undefined {
  const named = process.env["MINIKEYDB_TEST_BROWSER"];
  if (named !== undefined) return named;
  const directories = (process.env["PATH"] ?? "").split(delimiter);
  return directories.flatMap((directory) => PROGRAMS.map((name) => join(directory, name))).find(existsSync);
}

const program = findBrowser();

/** Why there is none; undefined when there is. */
export const browserMissing =
  program === undefined
    ? "there is no Chromium on the path, nor does MINIKEYDB_TEST_BROWSER name one: the dashboard is not tried"
    : undefined;

export async function openBrowser(): Promise<Browser> {
  // As root there is no sandbox; the pages are the product's own.
  return await chromium.launch({
    executablePath: program!,
    args: ["--no-sandbox", "--disable-dev-shm-usage"],
  });
}

/** Errors, and requests to any other host than `origin`. */
export function complaintsOf(page: Page, origin: string): string[] {
  const complaints: string[] = [];
  page.on("pageerror", (error) => complaints.push(error.message));
  page.on("console", (message) => {
    if (message.type() === "error") complaints.push(`${message.text()} at ${message.location().url}`);
  });
  page.on("request", (request) => {
    if (!request.url().startsWith(`${origin}/`) && !request.url().startsWith("data:"))
      complaints.push(request.url());
  });
  return complaints;
}
