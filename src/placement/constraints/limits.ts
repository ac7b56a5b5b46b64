// Limits and cost estimates for offer constraints.

/** Maximum instructions in a compiled regex (`--offer_constraints_re2_max_program_size`). Mesos' default. */
export const REGEX_PROGRAM_SIZE_DEFAULT = 100;

/** Maximum bytes per compiled regex (`--offer_constraints_re2_max_mem`). Mesos' default. */
export const REGEX_MEMORY_BYTES_DEFAULT = 4_096;

/** Maximum length of a regex. A longer one is rejected before compilation. */
export const REGEX_CHARACTERS_MAX = 512;

/** Maximum length of a regex in a task's constraint, in a definition and in demand. */
export const CONSTRAINT_REGEX_CHARACTERS_MAX = 4_096;

/** Maximum instructions of such a regex in demand. Only counted repetitions can exceed it. */
export const TASK_REGEX_PROGRAM_SIZE_MAX = 8_192;

/** Maximum total length of a framework's distinct regexes. */
export const REGEXES_CHARACTERS_MAX = 16_384;

/** Maximum attribute constraints per framework, across all its roles. */
export const CONSTRAINTS_COUNT_MAX = 10_000;

/** Capacity of the LRU cache of compiled regexes. */
export const COMPILED_REGEXES_MAX = 128;

/** A regex is recompiled after this many matches, because its automaton grows with its input. */
export const MATCHES_PER_COMPILATION_MAX = 256;

/** Maximum size of the result cache, at one byte per constraint set and agent. Further results are not cached. */
export const RESULT_CACHE_BYTES_MAX = 256 * 1024 * 1024;

/** The cost of one constraint evaluation, about 0.1 µs. This is the unit of WORK_PER_CYCLE_MAX. */
export const EVALUATION_COST = 1;

/** The cost of one regex match. */
export const MATCH_COST = 25;

/** The base cost of compiling a regex. The square of the regex's length is added. */
export const COMPILATION_COST = 1_000;

/** The evaluation budget per allocation cycle, about 50 ms. The next cycle continues the work. */
export const WORK_PER_CYCLE_MAX = 500_000;
