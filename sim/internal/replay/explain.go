package replay

import (
	"strings"

	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/fault"
)

// messagePurposes explains the types of messages whose names are not standard in Paxos or Raft.
var messagePurposes = map[string]string{
	"Probe":     "asks a peer which cluster and disk it has",
	"Identity":  "reports which cluster and disk the sender has",
	"Behind":    "rejects a candidate that lacks committed entries",
	"Nack":      "rejects a candidate or a master",
	"Chosen":    "reports that an entry is already committed",
	"Fetch":     "requests committed entries",
	"Entries":   "carries committed entries to a node that is catching up",
	"Release":   "announces that the master has stepped down",
	"Report":    "reports to the master how far a node has caught up",
	"Renew":     "asks a voter to extend the master lease",
	"Renewed":   "extends the master lease",
	"Forward":   "carries client updates from a follower to the master",
	"Query":     "carries keep-alives and other lease requests to the master",
	"Removal":   "informs a node that it is no longer a member",
	"Obsolete":  "announces that a recovered cluster has replaced this one",
	"Loss":      "announces that the sender has lost a committed entry",
	"Confirm":   "asks a voter whether the sender is still the master, for a read",
	"Confirmed": "confirms that the recipient is still the master, for a read",
}

// explain returns the comment for the sentence of a decision, or "" if the sentence needs none.
func explain(d choice.Decision, sentence string) string {
	if description := describeClass(sentence); description != "" {
		if d.Kind == choice.DecideFaultTarget && int(d.A) < len(fault.Table) && fault.Table[d.A].AtMaster {
			return description + ". The target applies only if there is no master"
		}
		return description
	}
	for word := range strings.FieldsSeq(sentence) {
		if purpose := messagePurposes[word]; purpose != "" && strings.Contains(sentence, word+" message") {
			return word + " " + purpose
		}
	}
	if strings.Contains(sentence, variantPrefix) {
		return "a value has several variants if several random numbers select it"
	}
	return ""
}

// describeClass returns the description of the fault class that a sentence names in quotes, or "".
func describeClass(sentence string) string {
	_, rest, _ := strings.Cut(sentence, `"`)
	quoted, _, _ := strings.Cut(rest, `"`)
	var class config.Fault
	if !name(faultNames, quoted, &class) {
		return ""
	}
	return class.Class().Description
}
