// Package backupcmd implements "arakoon backup", whose commands take and examine backups.
// Package recovercmd restores a backup that [OpenSource] has opened.
//
// # Reading order
//
//	backup_cmd.go          the group, and opening an archive or a backup file
//	backup_create_cmd.go   backup create and node backup, and the choice of a node
//	backup_download.go     downloading a backup to a file
//	backup_destination.go  backup init, and backups to the configured destination
//	backup_list_cmd.go     backup list and backup verify
//	etcd_snapshot.go       an etcd snapshot as the source
//	backup_replay.go       the temporary store in which an archive is replayed
//	backup_changes_cmd.go  backup changes
//	backup_undo_cmd.go     backup undo
//	backup_undo_report.go  the keys that an undo creates, overwrites and deletes
//	backup_export_cmd.go   backup export
package backupcmd
