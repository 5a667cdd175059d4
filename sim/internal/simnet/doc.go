// Package simnet is the simulated network between the nodes of a cluster.
//
// It carries the bytes that production's codec makes of messages, and reads them as production
// does, so that a frame that was damaged on its way is judged by the same code. Each direction
// between two nodes is a [Link]: it delays, loses, duplicates, reorders and damages frames, and
// its connection may break, as the run's choices say. A [Cut] is a partition.
//
// What the network needs of the run around it is [Run]: time, choices, and somebody who receives
// messages.
//
// network.go has the way of a message, link.go what becomes of it, connection.go breaks of
// connections, damage.go damaged frames, archive.go and haunt.go old messages that come again,
// version.go processes of different builds.
package simnet
