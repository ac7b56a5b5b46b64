// Bounds of the add-on controller.

/** An add-on's object that a user has changed or deleted is restored after this long. */
export const ADD_ONS_RESYNC_MS = 60_000;
