// Setup file of the projects in which Node loads the sources.
import { flushCompileCache } from "node:module";
import { beforeAll } from "vitest";
import "./load-sources.ts";

// By now the file's imports are loaded. Node would write the cache only at a clean exit, but Vitest kills its workers.
beforeAll(() => flushCompileCache());
