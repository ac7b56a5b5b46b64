// `npm run docs:site`: builds the manual as a static site with mdBook, and checks the site's links with lychee.
import { spawnSync } from "node:child_process";
import { cpSync, existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { ensureSitePrograms } from "../../../test/support/programs.ts";
import { INDEX, linkedFiles, summaryOf } from "./summary.ts";

const ROOT = join(import.meta.dirname, "..", "..", "..");
const SITE = join(ROOT, "site");

const read = (path: string): string => readFileSync(join(ROOT, path), "utf8");

/** Copies the pages and the files that they link to. The repository's layout is kept, so no link changes. */
function stage(book: string): void {
  const summary = summaryOf(read(INDEX));
  const files = linkedFiles("SUMMARY.md", summary).flatMap((page) => [
    page,
    ...linkedFiles(page, read(page)),
  ]);
  for (const file of new Set(files))
    if (existsSync(join(ROOT, file))) cpSync(join(ROOT, file), join(book, "src", file));
  writeFileSync(join(book, "src", "SUMMARY.md"), summary);
  for (const file of ["book.toml", "site.css"]) cpSync(join(import.meta.dirname, file), join(book, file));
}

function run(program: string, args: readonly string[]): void {
  if (spawnSync(program, args, { stdio: "inherit" }).status !== 0) process.exit(1);
}

const [mdbook = "", lychee = ""] = await ensureSitePrograms();
const book = mkdtempSync(join(tmpdir(), "tepui-site-"));
process.on("exit", () => rmSync(book, { recursive: true }));
stage(book);
run(mdbook, ["build", book, "--dest-dir", SITE]);
run(lychee, ["--offline", "--include-fragments", "--no-progress", "--no-ignore", SITE]);
process.stdout.write(`Open ${join(SITE, "index.html")}\n`);
