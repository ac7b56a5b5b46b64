// Makes the sources load faster in a worker. load-setup.ts imports this file, so it runs once per process.
import { enableCompileCache, registerHooks } from "node:module";
import { COMPILE_CACHE } from "./workers.ts";

// Every worker would otherwise strip the types of the same hundreds of files.
enableCompileCache(COMPILE_CACHE);

// Vitest's own hook sends its main process a message for each import, for a module graph that only its watch mode needs.
registerHooks({
  resolve(specifier, context, nextResolve) {
    if (!/^\..*\.ts$/.test(specifier)) return nextResolve(specifier, context);
    return { url: new URL(specifier, context.parentURL).href, shortCircuit: true };
  },
});
