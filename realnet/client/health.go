package client

// Health is what a node says of itself beside the members. Any client may ask for it, so it has no paths
// and nothing of keys or users.
type Health struct {
	Role      string `json:"role"`
	Vote      string `json:"vote"`      // "votes", or why it doesn't
	VoteLost  bool   `json:"vote_lost"` // it should vote, and doesn't
	Applied   uint64 `json:"applied"`   // instance
	Lag       uint64 `json:"lag"`       // instances that it knows to be chosen, and hasn't applied
	Build     string `json:"build"`     // version number of the program
	Version   byte   `json:"cluster_version"`
	Speaks    byte   `json:"speaks"` // the newest version of the protocol that it speaks
	UpSeconds int64  `json:"up_seconds"`

	// Of the log's disk or the store's, whichever has less space; 0: not known.
	DiskFree uint64 `json:"disk_free_bytes"`
	DiskSize uint64 `json:"disk_size_bytes"`

	DiskLow  bool     `json:"disk_low,omitempty"`  // it refuses updates that need space
	LostFile bool     `json:"lost_file,omitempty"` // one of its files was removed or moved
	Damaged  bool     `json:"damaged,omitempty"`   // it has met damage in its store or its log
	Diverged bool     `json:"diverged,omitempty"`  // its state differs from others'
	Behind   bool     `json:"behind,omitempty"`    // it needs seconds to catch up
	Hanging  string   `json:"hanging,omitempty"`   // work that should have ended by now, in words
	Waiting  string   `json:"waiting,omitempty"`   // why it can't take part fully, in words
	Awaited  []string `json:"awaited,omitempty"`   // datacentres that updates wait for
	Waived   []string `json:"waived,omitempty"`    // datacentres that don't count, on an operator's order
}
