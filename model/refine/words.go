package refine

import (
	"strconv"
	"strings"

	"github.com/openvstorage/arakoon-go/core"
)

// deeds say in words what a node did.
var deeds = [...]string{
	core.ActStart: "stood for election in ballot {ballot}", core.ActPromise: "promised ballot {ballot}",
	core.ActMaster: "became master in ballot {ballot}", core.ActPropose: "proposed instance {instance} in ballot {ballot}",
	core.ActAccept: "accepted instance {instance} in ballot {ballot}", core.ActSync: "synced its log",
	core.ActCommit: "counted instance {instance} as chosen, as master in ballot {ballot}",
	core.ActLearn:  "advanced its commit index to {instance} in ballot {ballot}", core.ActCatchUp: "caught up",
	core.ActLeaseReq: "asked for lease round {round} in ballot {ballot}", core.ActGrant: "granted lease round {round} of ballot {ballot}",
	core.ActHold: "held a lease by round {round} in ballot {ballot}", core.ActStepDown: "left ballot {ballot}",
	core.ActGenesis: "began with a genesis", core.ActAdopt: "adopted a genesis", core.ActRestart: "restarted",
	core.ActInstall: "installed a snapshot through instance {instance}", core.ActRelease: "dropped its grant to ballot {ballot}",
	core.ActHandOver: "handed over ballot {ballot}", core.ActSetting: "took up a setting", core.ActFollow: "followed the master of ballot {ballot}",
	core.ActTake: "took the chosen entry of instance {instance}, of ballot {ballot}, from another node",
	core.ActHeld: "found an entry on its disk", core.ActDrop: "dropped its grant to itself",
	core.ActSwitch: "entered the configuration that decides from instance {instance} on",
}

func did(e *core.Event) string {
	return strings.NewReplacer("{ballot}", e.Ballot.String(), "{instance}", strconv.FormatUint(uint64(e.Instance), 10),
		"{round}", strconv.FormatUint(e.Round, 10)).Replace(deeds[e.Action])
}
