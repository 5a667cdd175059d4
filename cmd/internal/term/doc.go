// Package term connects a command to the user's terminal or script. It holds the global flags and the
// standard streams of one invocation, formats the output, and turns errors into messages and exit codes.
// Every command receives an [App].
//
// Commands write data to standard output and everything else to standard error. An error message states
// the cause and the next step.
//
// # Reading order
//
//	app.go         the App, the global flags and their environment variables
//	output.go      tables, JSON, warnings, and the text form of keys and values
//	errors.go      errors with a particular exit code or hint, and how errors are printed
//	exit.go        the exit code and the next step for each error
//	fileadvice.go  the next step for errors of the file system
//	input.go       standard input and confirmations
//	progress.go    progress reports
//	format.go      sizes, table cells and shell words
//	build.go       the version of the binary
package term
