// Package config reads Arakoon's configuration files: their dialect, exactly, and
// what this server makes of each option.
//
//	text ─► Parse ─► File ─► loader ─► Config and Warnings, or an Error
//
// The files, in reading order:
//
//	config.go            Config, the result
//	parse.go, scalar.go  the grammar of a file, and of a value
//	load.go              Load, LoadClient, and the loader's typed getters
//	server.go, roles.go  reading and checking the options
//	tls.go, dial.go      the options of TLS; how a client with this file connects
//	lint.go, nearest.go  warnings, with "did you mean"
//	edit.go              changing a file, and leaving the rest of it as it is
//	errors.go            Error and Warning
//
// options.go is the table of all options: type, default, meaning, and whether it
// is honoured here or "accepted, without effect". A test writes
// docs/reference/configuration.md from it. What a file says that nobody reads is a Warning
// with file, line and the nearest known name, never silence.
//
// Errors name file, line, cause and next step, and carry the exit code that the
// server ends with: 2 for what Arakoon's parser throws on, 66 for a
// configuration that reads well and makes no sense.
package config
