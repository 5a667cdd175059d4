// Package remote sends maintenance requests, such as backup and collapse, to the client port of one node.
// Unlike package client, it neither looks for the master nor limits the duration of these requests. The
// node may also be one of the OCaml Arakoon.
//
// Read remote.go for the connection, and then remote_backup.go for the download of a backup.
package remote
