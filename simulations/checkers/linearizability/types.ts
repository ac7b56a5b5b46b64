// Types for the linearizability checker: client operations and the sequential model.

/** One client request on one key, with its response. */
export interface Operation<In, Out> {
  readonly client: string;
  /** Keys are checked independently. Operations whose results span several items must share one key. */
  readonly key: string;
  readonly input: In;
  /** In any unit, from a clock shared by all clients. Equal times count as overlapping. */
  readonly callAt: number;
  /** Null if there was no response: the operation may take effect at any time after its call, or never. */
  readonly response: OperationResponse<Out> | null;
}

export interface OperationResponse<Out> {
  readonly output: Out;
  readonly returnAt: number;
}

/** The sequential specification of one key. All functions are pure. */
export interface Model<State, In, Out> {
  readonly initial: State;
  /**
   * Returns the state after the operation, or null if the response is impossible in this state. Without a response, any
   * output is valid.
   */
  readonly step: (
    state: State,
    input: In,
    response: OperationResponse<Out> | null,
  ) => { readonly state: State } | null;
  /** True if the operation never changes the state. */
  readonly isRead: (input: In) => boolean;
  /** Equal if and only if the states are equal. */
  readonly stateKey: (state: State) => string;
  /** Formats an operation. `output` is null if there was no response. */
  readonly format: (input: In, output: Out | null) => string;
  /**
   * True if removing this write keeps a linearizable history linearizable, for example because no read observed it.
   * `others` may include the write itself. This only speeds up the search and shrinks witnesses; false is always safe.
   */
  readonly canOmit?: (write: Operation<In, Out>, others: readonly Operation<In, Out>[]) => boolean;
}

/** The smallest non-linearizable subhistory found, sorted by call time. */
export interface Witness<In, Out> {
  readonly key: string;
  readonly operations: readonly Operation<In, Out>[];
  /** The longest valid partial linearization, as indexes into `operations`. */
  readonly longestOrder: readonly number[];
}
