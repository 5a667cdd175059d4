// Package members is the command line's side of the membership.
//
// A configuration file only says where to begin to ask: survey.go finds the members as the
// cluster knows them, and tells where the file differs. file.go writes a file that matches.
// change.go gives the master an order and follows it to its end, after the checks of
// newcomer.go. outcome.go tells from a membership whether the order is done.
// spare.go tells whether the cluster can do without a node.
//
//	file ─► RunSurvey ─► Best ─► Changer.Do ─► the master's admin port
//	                      └────► File, Warnings
package members
