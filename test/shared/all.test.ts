// Runs the files of files.ts on one cluster.
// Guards: data and access.
import { describe } from "vitest";
import { shareCluster } from "./cluster.ts";
import { SHARING_FILES } from "./files.ts";

shareCluster();
for (const file of SHARING_FILES) describe(file, () => import(`../../${file}`));
