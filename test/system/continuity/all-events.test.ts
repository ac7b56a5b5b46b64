// Every event. Odd values of TEPUI_SEED start on the previous release.
import { SEED } from "../../support/seeded.ts";
import { EVENTS, type EventName } from "./events/index.ts";
import { defineScenario } from "./scenario.ts";

defineScenario(Object.keys(EVENTS) as EventName[], SEED % 2 !== 0);
