// A single-line progress bar. If the output is not a terminal, prints one line per 10%.
import { overwriteLine, print } from "./terminal.ts";

const WIDTH = 40;

export interface ProgressBar {
  update(done: number, total: number, note: string): void;
  /** Ends the line so that other output can follow. */
  end(): void;
}

export function createProgressBar(out: NodeJS.WriteStream): ProgressBar {
  let open = false;
  let tenth = -1;
  return {
    update(done, total, note) {
      const filled = Math.round((WIDTH * done) / total);
      const line = `[${"█".repeat(filled)}${"·".repeat(WIDTH - filled)}] ${done}/${total} ${note}`;
      if (out.isTTY) {
        overwriteLine(out, line);
        open = true;
      } else if (Math.floor((10 * done) / total) > tenth) {
        tenth = Math.floor((10 * done) / total);
        print(line, out);
      }
    },
    end() {
      if (open) print("", out);
      open = false;
    },
  };
}
