package lessor

import "github.com/openvstorage/arakoon-go/kvstore/command"

// AddInitialAdmin makes the master add the named user if there have never been users. As the first
// user, it gets the admin role on all keys.
//
// The master proposes the same update as that user would. The update has no effect if it is applied
// after another user has been added.
func (le *Lessor) AddInitialAdmin(name string) { le.initialAdmin = name }

// HoldsUpdates implements core.LeaderTasks. It reports whether the initial admin has yet to be added.
//
// A cluster without users allows everything, and whoever adds the first user becomes its only admin.
// If a client's update could be ordered before the master's, any holder of a certificate could claim
// a new cluster.
func (le *Lessor) HoldsUpdates() bool { return le.initialAdmin != "" && le.policy() == 0 }

func (le *Lessor) addInitialAdmin() []byte {
	return command.Encode(command.UpdateAs{User: le.initialAdmin, Update: command.AddUser{Name: le.initialAdmin}})
}
