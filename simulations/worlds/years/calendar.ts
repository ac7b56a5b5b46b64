// The units of time in the years world.
import { TICK_MS } from "../cluster/options.ts";

export const DAY_MS = 86_400_000;
export const DAY_TICKS = DAY_MS / TICK_MS;
export const WEEK_DAYS = 7;
export const MONTH_DAYS = 30;
export const QUARTER_DAYS = 91;
export const YEAR_DAYS = 365;
