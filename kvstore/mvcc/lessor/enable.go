package lessor

import "github.com/openvstorage/arakoon-go/kvstore/command"

// enabling holds the state of the task that enables the MVCC store without a client's request.
type enabling struct {
	admin func() string // nil if the task is disabled
}

// EnableAs makes the master enable the MVCC store. admin returns a user who currently has the admin
// role on all keys, or command.Anonymous if there are no users.
//
// The master proposes the same update as that user would. If the user loses the role first, the
// update is denied and the task is due again.
func (le *Lessor) EnableAs(admin func() string) { le.enabling.admin = admin }

func (le *Lessor) mustEnable() bool {
	return le.counters.Revision == 0 && le.enabling.admin != nil
}

func (e *enabling) update() []byte {
	var u command.Update = command.EnableFeature{Name: command.FeatureRevisions}
	if user := e.admin(); user != command.Anonymous {
		u = command.UpdateAs{User: user, Update: u}
	}
	return command.Encode(u)
}
