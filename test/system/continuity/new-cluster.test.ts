// With the default seed, the other scenarios start on earlier releases.
import { defineScenario } from "./scenario.ts";

defineScenario(["kill everything"]);
