// Limits of named volumes.

/** Named volumes of one namespace. */
export const NAMESPACE_VOLUMES_MAX = 1_000;
/** Named volumes, persistent volumes and reservations of one namespace on one agent: its share of AGENT_RESOURCES_MAX. */
export const NAMESPACE_AGENT_VOLUMES_MAX = 250;
/** A reservation counts once for each this many characters of metadata, because the agent gets all of them in one frame. */
export const RESERVATION_CHARACTERS_PER_COUNT = 1_024;

/** Moves of one owner's volumes that an agent takes part in at once. */
export const OWNER_MOVES_PER_AGENT_MAX = 4;

/** How long the tasks of a moving volume stay stopped for a disconnected target, before the move is rolled back. */
export const MOVE_TARGET_WAIT_MS = 30_000;
/** A task with a longer label TEPUI_PLACEMENT keeps its volumes from moving. */
export const PLACEMENT_LABEL_CHARACTERS_MAX = 16_384;
/** The work of evaluating constraints to choose the agent of one volume, about 100 ms. */
export const VOLUME_PLACEMENT_WORK_MAX = 1_000_000;
/** The fixed host ports of one task that an admission check considers. */
export const PLACEMENT_PORTS_MAX = 1_000;
/** The agents whose reasons the refusal of an admission check lists. */
export const REFUSALS_LISTED_MAX = 3;

/** Ceph volumes of the cluster, with the images that await deletion. One agent may get all of them in one frame. */
export const RBD_VOLUMES_MAX = 10_000;
