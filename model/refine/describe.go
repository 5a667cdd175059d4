package refine

import (
	"strconv"
	"strings"

	"github.com/openvstorage/arakoon-go/core"
)

// actionDescriptions contains the message template that describes each type of event in failure
// reports.
var actionDescriptions = [...]string{
	core.ActStart: "started an election in ballot {ballot}", core.ActPromise: "promised ballot {ballot}",
	core.ActMaster: "became master in ballot {ballot}", core.ActPropose: "proposed instance {instance} in ballot {ballot}",
	core.ActAccept: "accepted instance {instance} in ballot {ballot}", core.ActSync: "synced its log",
	core.ActCommit: "committed instance {instance} as master in ballot {ballot}",
	core.ActLearn:  "advanced its commit index to {instance} in ballot {ballot}", core.ActCatchUp: "caught up",
	core.ActLeaseReq: "requested lease round {round} in ballot {ballot}", core.ActGrant: "granted lease round {round} of ballot {ballot}",
	core.ActHold: "acquired a lease from round {round} in ballot {ballot}", core.ActStepDown: "left ballot {ballot}",
	core.ActGenesis: "created a genesis", core.ActAdopt: "adopted a genesis", core.ActRestart: "restarted",
	core.ActInstall: "installed a snapshot through instance {instance}", core.ActRelease: "dropped its grant to ballot {ballot}",
	core.ActHandOver: "transferred leadership from ballot {ballot}", core.ActSetting: "applied a cluster setting", core.ActFollow: "followed the master of ballot {ballot}",
	core.ActTake: "copied chosen instance {instance} (ballot {ballot}) from another node",
	core.ActHeld: "recovered an entry from its disk", core.ActDrop: "dropped its grant to itself",
	core.ActSwitch: "entered the configuration that starts at instance {instance}",
}

func describeEvent(e *core.Event) string {
	return strings.NewReplacer("{ballot}", e.Ballot.String(), "{instance}", strconv.FormatUint(uint64(e.Instance), 10),
		"{round}", strconv.FormatUint(e.Round, 10)).Replace(actionDescriptions[e.Action])
}
