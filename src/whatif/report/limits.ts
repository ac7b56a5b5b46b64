// The limits of the report of `tepui whatif`.

/** The number of evenly spaced times at which shares are sampled for means and plots. */
export const SAMPLES_COUNT = 400;

/** Only the first offers of a run are compared with those of another run. */
export const OFFERS_COMPARED_MAX = 500_000;

/** A report lists only the first differences. */
export const DIFFERENCES_LISTED_MAX = 100;
