// Damage and failed access, as a recent restic reports them.
// Guards: data.
import { ensureNewRestic } from "../../support/programs.ts";
import { defineDamageTests } from "./damage-cases.ts";

defineDamageTests(ensureNewRestic);
