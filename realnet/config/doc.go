// Package config parses and validates Arakoon configuration files. It accepts the INI dialect of
// the OCaml Arakoon.
//
//	text ─► Parse ─► File ─► loader ─► Config and Warnings, or an Error
//
// One table defines all options, with their type, range, default, field and description, and whether
// this server honours them. A test generates docs/reference/configuration.md from that table. An
// unknown setting produces a Warning with the file, the line and any similar known name. An ignored
// setting also produces a Warning, unless its value matches the server's fixed behaviour.
//
// Errors include the file, line, cause and next step. They also carry the server's exit status,
// which is 2 for a syntax error and 66 for a configuration that parses but is invalid.
//
// # Reading order
//
//	options.go           the table of options, and the steps to add one
//	option.go            the columns of that table, and the defaults
//	config.go            Config, the result of loading a file
//	parse.go, scalar.go  the grammar of files and values
//	load.go              Load, LoadClient, and the loader's typed getters
//	server.go, roles.go  the options that depend on each other
//	addresses.go         the options for listening and advertising
//	backup.go            the options of continuous backup
//	variables.go         the same options as environment variables, for a node with etcd's flags
//	tls.go, dial.go      the TLS options, and dialers that use them
//	lint.go, nearest.go  warnings, with "did you mean" suggestions
//	edit.go              editing a file while preserving its layout
//	errors.go            Error and Warning
package config
