// With the default seed, the other scenarios start on earlier releases.
// Guards: nothing beyond test/system/continuity/short.test.ts.
import { defineScenario } from "./scenario.ts";

defineScenario(["kill everything"]);
