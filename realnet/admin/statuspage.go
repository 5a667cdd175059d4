package admin

import (
	"fmt"

	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/guard"
	"github.com/openvstorage/arakoon-go/realnet/native"
)

// APIVersion stands in every answer of the admin port; it changes when a field
// does.
const APIVersion = 1

// StatusPage is what /statusz answers, as JSON. Instances and keys are counts;
// everything else has its unit in its name.
type StatusPage struct {
	APIVersion  int      `json:"api_version"`
	Name        string   `json:"name"`
	ClusterID   string   `json:"cluster_id"`
	Role        string   `json:"role"`
	Serving     bool     `json:"serving"`          // master, past its barrier, lease held
	Master      string   `json:"master,omitempty"` // as far as known
	Ballot      string   `json:"ballot"`
	Promised    string   `json:"promised"`
	Commit      uint64   `json:"commit"`
	Applied     uint64   `json:"applied"`
	Last        uint64   `json:"last"` // last accepted instance
	InFlight    int      `json:"in_flight"`
	Queued      int      `json:"queued"`
	LeaseLeftMS int64    `json:"lease_left_ms"`
	Waiting     string   `json:"waiting,omitempty"` // what it waits for, if anything
	Voter       bool     `json:"voter"`
	Vote        string   `json:"vote"`         // "votes", or why it doesn't
	VotesLeft   int      `json:"votes_left"`   // voters that vote and can be reached, as this node knows
	VotesNeeded int      `json:"votes_needed"` // for a master, and for updates
	Votes       string   `json:"votes"`        // what the next failure costs; "" while all vote
	Incarnation string   `json:"incarnation"`
	Cluster     string   `json:"cluster_incarnation"`
	Connected   []string `json:"connected"` // peers that messages can be sent to
	// PeerTrouble is what this node hears from its peers' side and shouldn't, one sentence each.
	PeerTrouble []string `json:"peer_trouble"`
	Lag         uint64   `json:"lag"` // instances known chosen and not applied here
	ReadOnly    bool     `json:"read_only"`
	// Version is what the cluster speaks, since an instance (0: it began so); Speaks is the
	// newest that this node speaks. The cluster goes on once every node speaks more.
	Version     byte     `json:"cluster_version"`
	Since       uint64   `json:"cluster_version_since"`
	Speaks      byte     `json:"speaks"`
	QuorumRule  string   `json:"quorum_rule"` // majority or locality, as the cluster was made
	Datacentres []string `json:"datacentres"` // of the voters
	Waived      []string `json:"waived"`      // datacentres that don't count, on an operator's order
	Witness     bool     `json:"witness"`
	UpSeconds   int64    `json:"up_seconds"`
	// Longest is how long the longest sync of the log took within the last minute or
	// two.
	Longest float64   `json:"log_fsync_max_seconds"`
	Jobs    []JobPage `json:"jobs"` // background work that goes on
	// Hanging has the work that should have ended by now: as a rule it waits for a disk.
	Hanging []HangPage `json:"hanging"`

	Log       LogPage      `json:"log"`
	Store     StorePage    `json:"store"`
	Disk      DiskPage     `json:"disk"`
	Snapshots SnapshotPage `json:"snapshots"`
	// What this start had to execute again: from the checkpoint on.
	ReplayedFrom    uint64 `json:"replayed_from"`
	ReplayedThrough uint64 `json:"replayed_through"`
	// Digests of other nodes that were held against own ones, of the apply chain and
	// of the contents; what was found wrong, "" if nothing ever was; how often.
	ChainsCompared  uint64 `json:"chains_compared"`
	DigestsCompared uint64 `json:"digests_compared"`
	Divergence      string `json:"divergence,omitempty"`
	Diverged        uint64 `json:"diverged"`
	MembersPage

	// The state machine, after Instance: equal on two nodes where that is equal.
	Instance      uint64 `json:"at"`
	KeyCount      uint64 `json:"key_count"`
	ContentDigest string `json:"content_digest"`
	Chain         string `json:"chain"`

	ClientsPage

	Counters map[string]uint64 `json:"counters"` // since the start
	Refused  map[string]uint64 `json:"refused"`  // foreign input by reason
	Peers    map[string]uint64 `json:"peer_transport"`
}

// MembersPage tells of the members.
type MembersPage struct {
	Membership client.Membership `json:"membership"`
	// Differences between the configuration file and what the cluster goes by.
	Differences []string `json:"differences"`
}

// LogPage describes the transaction log.
type LogPage struct {
	Files          int      `json:"files"`
	Compressed     int      `json:"compressed_files"`
	SizeBytes      int64    `json:"size_bytes"`
	First          uint64   `json:"first"`       // instance held; 0: none
	NeededFrom     uint64   `json:"needed_from"` // what is below may go
	Reserve        bool     `json:"reserve"`     // the file that a full disk gives up is there
	UpkeepError    string   `json:"upkeep_error,omitempty"`
	Damage         []string `json:"damage"`
	DurableBatches uint64   `json:"durable_batches"`
}

// StorePage describes the store.
type StorePage struct {
	Checkpoint      uint64 `json:"checkpoint"`       // instance of the newest one on disk
	OlderCheckpoint uint64 `json:"older_checkpoint"` // of the one before
	Writing         uint64 `json:"writing"`          // of the one being written; 0: none
	// Of the newest checkpoint.
	Keys          uint64 `json:"keys"`
	ContentDigest string `json:"content_digest"`

	FileBytes     int64    `json:"file_bytes"`
	FreeBytes     uint64   `json:"free_bytes"` // of the file, to be used again or given back
	Height        int      `json:"height"`
	CacheBytes    int64    `json:"cache_bytes"`
	CacheHits     uint64   `json:"cache_hits"`
	CacheMisses   uint64   `json:"cache_misses"`
	MemoryEntries int      `json:"memory_entries"` // changes not yet in pages
	MemoryBytes   uint64   `json:"memory_bytes"`
	Checkpoints   int      `json:"checkpoints"`   // written since the start
	PagesWritten  int      `json:"pages_written"` // by them
	FailedReads   uint64   `json:"failed_reads"`  // that met a damaged page
	Waits         bool     `json:"waits"`         // apply waits for the checkpoint being written
	Upkeep        bool     `json:"upkeep"`        // pages are still to be freed, or the file made smaller, when there is time
	Functions     []string `json:"functions"`     // the user functions of this build, and its own arakoon.restore
}

// DiskPage describes the free disk space.
type DiskPage struct {
	FreeBytes uint64 `json:"free_bytes"` // for the log or the store, whichever has less; 0: not known
	Low       bool   `json:"low"`        // updates that need space are refused
	Full      bool   `json:"full"`       // a write found no space
	LostFile  string `json:"lost"`       // which file somebody else has removed, and what that means; "": none
}

// SnapshotPage tells of snapshots that came and went.
type SnapshotPage struct {
	Installed  uint64 `json:"installed"` // since the start
	Installing string `json:"installing,omitempty"`
	Error      string `json:"error,omitempty"` // why the last try ended
	Serving    int    `json:"serving"`         // peers that read one now
	ChunksSent uint64 `json:"chunks_sent"`
}

// JobPage is a piece of background work that goes on.
type JobPage struct {
	Job     string  `json:"job"`
	Done    uint64  `json:"done"`
	Total   uint64  `json:"total"` // 0: not known
	Percent float64 `json:"percent"`
	Rate    float64 `json:"per_second"`
	ETA     float64 `json:"eta_seconds"` // 0: not known
}

// HangPage is a job that has been under way for longer than it should.
type HangPage struct {
	Job     string  `json:"job"`
	Seconds float64 `json:"seconds"`
}

// String describes the job for people.
func (h HangPage) String() string {
	return fmt.Sprintf("%s for %.1f s", jobWords[h.Job], h.Seconds)
}

// jobWords say what a node waits for while a job hangs.
var jobWords = map[string]string{
	replica.JobSync.String():        "a sync of the log has been under way",
	replica.JobApply.String():       "updates have been executed",
	replica.JobRead.String():        "a read of the log has been under way",
	replica.JobCheckpoint.String():  "a write to the store has been under way",
	replica.JobMaintenance.String(): "upkeep of the log has been under way",
	replica.JobExport.String():      "a read of the store for a snapshot has been under way",
	replica.JobImport.String():      "a snapshot has been taken in",
}

// ClientsPage is the part of a StatusPage about those that are connected to the node.
type ClientsPage struct {
	Connections map[string]guard.PortStats `json:"connections"` // by port: client, messaging, admin
	Watch       native.WatchStats          `json:"watch"`
	Etcd        *EtcdPage                  `json:"etcd,omitempty"` // nil: the node has neither the key space nor the port
}
