// Runs the dashboards in a child process, so that they do not slow down the frameworks. On the parent's first message
// it closes them and replies with the number of responses read.
import { Dashboards } from "./dashboards.ts";

const { masters, count } = JSON.parse(process.argv[2] ?? "") as {
  readonly masters: readonly string[];
  readonly count: number;
};
const open = new Dashboards(masters, count);
process.once("message", () => {
  void open.close().then(() => {
    process.send?.(open.responseCount);
    process.disconnect?.();
  });
});
process.once("disconnect", () => process.exit());
