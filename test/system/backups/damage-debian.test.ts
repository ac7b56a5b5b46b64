// Damage and failed access, as Debian 12's restic reports them.
import { defineDamageTests, defineExhaustedRetryTests } from "./damage-cases.ts";

defineDamageTests(async () => "/usr/bin/restic");
defineExhaustedRetryTests();
