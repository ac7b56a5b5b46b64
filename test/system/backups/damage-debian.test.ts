// Damage and failed access, as Debian 12's restic reports them.
// Guards: nothing beyond test/system/backups/damage.test.ts.
import { defineDamageTests, defineExhaustedRetryTests } from "./damage-cases.ts";

defineDamageTests(async () => "/usr/bin/restic");
defineExhaustedRetryTests();
