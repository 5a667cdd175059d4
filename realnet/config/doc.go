// Package config parses and validates Arakoon configuration files. It accepts the INI dialect of
// the OCaml Arakoon.
//
//	text ─► Parse ─► File ─► loader ─► Config and Warnings, or an Error
//
// The files, in reading order:
//
//	config.go            Config, the result of loading a file
//	parse.go, scalar.go  the grammar of files and values
//	load.go              Load, LoadClient, and the loader's typed getters
//	server.go, roles.go  reading and validating the options
//	backup.go            the options of continuous backup
//	tls.go, dial.go      the TLS options, and dialers that use them
//	lint.go, nearest.go  warnings, with "did you mean" suggestions
//	edit.go              editing a file while preserving its layout
//	errors.go            Error and Warning
//
// options.go contains the table of all options, with their type, default, description, and whether
// this server honours them. A test generates docs/reference/configuration.md from that table. An
// unknown setting produces a Warning with the file, the line and any similar known name. An ignored
// setting also produces a Warning, unless its value matches the server's fixed behaviour.
//
// Errors include the file, line, cause and next step. They also carry the server's exit status,
// which is 2 for a syntax error and 66 for a configuration that parses but is invalid.
package config
