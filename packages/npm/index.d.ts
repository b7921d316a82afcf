/** Runs `test` with a fresh cluster, and then rejects with the verdict's text unless the verdict is ok. */
export function withCluster(test: (cluster: Cluster) => unknown, options?: Options): Promise<void>;

/** Starts a cluster, or joins that of `trial test` or `trial serve -- COMMAND`. */
export function startCluster(options?: Options): Promise<Cluster>;

export interface Options {
  /** The Kafka release, such as "3.9". The default is the newest. */
  release?: string;
  /** The path of a scenario file with the cluster and its topics. */
  scenario?: string;
  /** Further arguments of `trial serve`. */
  arguments?: readonly string[];
}

export interface Cluster {
  /** The value for the client setting `bootstrap.servers`. */
  readonly bootstrapServers: string;
  /** The same addresses as a list, as KafkaJS takes them. */
  readonly brokers: string[];
  /** The address of the control API. */
  readonly controlUrl: string;
  /** Executes scenario steps, and resolves when they are done. */
  steps(...steps: Record<string, unknown>[]): Promise<void>;
  /** Reports the ids of the records that the application saw acknowledged, or has processed. */
  report(report: Report): Promise<void>;
  /** Returns the brokers, partitions and groups. */
  state(): Promise<State>;
  /** Returns the verdict so far, whether it is ok or not. */
  verdict(): Promise<Verdict>;
  /** Rejects with the verdict's text, unless the verdict is ok. */
  check(): Promise<void>;
  /** Replaces the cluster with a fresh one at the same addresses. */
  reset(): Promise<void>;
  /** Stops the cluster, unless it was joined. */
  close(): Promise<void>;
}

export interface Report {
  acknowledged?: readonly string[];
  processed?: readonly string[];
  /** The consumer group that has processed the records. */
  group?: string;
  /** The topic that the records were written to or read from. */
  topic?: string;
}

/** An object of the control API, which has more fields than those that are declared here. */
type Open<Fields> = Fields & Record<string, unknown>;

export type State = Open<{
  controller: string | null;
  brokers: Open<{ id: number; name: string; release: string; status: string }>[];
  topics: Record<string, Open<{ leader: number | null; isr: number[]; high_watermark: number | null }>[]>;
  groups: Record<string, Open<{ state: string; total_lag: number | null; caught_up: boolean }>>;
}>;

export type Verdict = Open<{
  ok: boolean;
  summary: string[];
  records: Open<{ acknowledged: number; lost: Open<{ topic: string; partition: number; offset: number }>[] }>;
  application: Open<{ lost: string[]; repeated: string[]; duplicated: string[]; pending: string[] }> | null;
}>;

// Without this line, a declaration file also exports its private types.
export {};
