// Package accesscmd implements the commands that control access to a cluster with certificates, users
// and roles.
//
// # Reading order
//
//	tls_cmd.go            tls, which issues and replaces certificates
//	tlsshow.go            tls show
//	user_cmd.go           user and role
//	token_file.go         the first and the last admin of a cluster without TLS
//	user_password_cmd.go  user passwd
//	user_cert_cmd.go      replacing and revoking the certificates of a user
//	user_leases_cmd.go    user leases
package accesscmd
