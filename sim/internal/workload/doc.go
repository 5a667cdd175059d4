// Package workload draws what the simulated clients ask for: one operation after the other, by
// the run's choices.
//
// workload.go has the operations that touch one key or a few, wide.go larger and stranger ones,
// mixed.go sequences of any steps, users.go identities and changes of users;
// strength.go says which state a query wants.
package workload
