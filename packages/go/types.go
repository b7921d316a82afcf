package trialkafka

// Report has the ids of records. An id is a record's key, unless --record-id says otherwise.
type Report struct {
	// The records whose acknowledgement the application has received.
	Acknowledged []string `json:"acknowledged,omitzero"`
	// The processed records. Unlike nil, an empty list says that none was processed.
	Processed []string `json:"processed,omitzero"`
	// The consumer group that has processed the records. Optional.
	Group string `json:"group,omitzero"`
	// The topic that the records were written to or read from. Optional.
	Topic string `json:"topic,omitzero"`
}

// State has the main fields of the control API's GET /state.
type State struct {
	Controller string // The active controller's node name, or empty.
	Brokers    []Broker
	Topics     map[string][]Partition
	Groups     map[string]Group
}

// Broker is the state of a broker.
type Broker struct {
	ID      int
	Name    string // The broker's name in steps.
	Release string
	Status  string // One of starting, running, stopping, paused and down.
}

// Partition is the state of a partition. Leader is nil while the controller has chosen none, and the offsets are nil
// unless that broker runs and has become the leader.
type Partition struct {
	Leader        *int
	Replicas      []int
	ISR           []int
	HighWatermark *int64 `json:"high_watermark"`
}

// Group is the state of a consumer group.
type Group struct {
	State    string // Kafka's name of the state, such as Stable.
	TotalLag *int64 `json:"total_lag"` // Nil while one of the group's partitions has no leader.
	CaughtUp bool   `json:"caught_up"`
}

// Verdict has the main fields of the control API's GET /verdict.
type Verdict struct {
	OK          bool
	Summary     []string // The verdict in words.
	Records     Records
	Application Application
}

// Records says what became of the records that the brokers have acknowledged.
type Records struct {
	Acknowledged int
	Lost         []LostRecord // Includes the losses that the settings allow, which do not fail the verdict.
}

// LostRecord is an acknowledged record that the cluster has lost.
type LostRecord struct {
	Topic     string
	Partition int
	Offset    int64
	Cause     string
}

// Application compares the reports with the logs and the committed offsets. Each list has record ids.
type Application struct {
	Lost       []string // Acknowledged but in no log, or committed but not processed.
	Repeated   []string // Processed more than once by one group.
	Duplicated []string // In one topic more than once.
	Pending    []string // Not processed yet.
}
