// Limits on reading the kernel's table of TCP sockets.

/** A read returns once it has this much, so a small one lets the search end early. */
export const TABLE_READ_BYTES = 1_024;
/** After this time, the search lets the thread's other work run. A table can have many thousands of rows. */
export const TABLE_SLICE_MS = 5;
/** The kernel can skip a row if the table changes between two reads. */
export const TABLE_PASSES_MAX = 3;
/** While connections keep arriving, a pass is followed by a pause of this multiple of its duration, up to this time. */
export const TABLE_PAUSE_FACTOR = 4;
export const TABLE_PAUSE_MS_MAX = 100;
