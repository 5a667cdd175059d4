// Command archcheck verifies that the repository follows its architectural rules. Run it in the
// root directory, or use "make lint". It prints one line for each violation and exits with status 1
// if there are any.
//
// Most rules are rows of a table that also gives the reason for the rule. The tests verify that
// each rule can fail. To exempt a line from a rule, add this comment on that line or on the line above:
//
//	//archcheck:allow RULE because REASON
//
// # Reading order
//
// The rules:
//
//	imports.go       allowed dependencies between the layers of packages
//	modules.go       allowed third-party modules
//	bans.go          constructs that would make the simulated code nondeterministic
//	advice.go        advice for operators stays out of core
//	rare.go          only the simulators switch on the hook of package rare
//	commands.go      how commands load the configuration and write files
//	packages.go      package comments, and the location of main packages
//	readingorder.go  a package has one reading order, which names all of its source files
//	readmes.go       each top-level code directory has a short README, and the scripts have an index
//	citations.go     references to files, directories, tests, make targets and headings
//	limits.go        each limit in the documentation has a test
//	bugs.go          the published number of bugs equals the length of their list
//	words.go         text that must not be committed, and words that are reserved for one meaning
//
// The code that runs them:
//
//	main.go          printing the findings
//	tree.go          loading the repository, calling the rules, and the allowed entries of its root
//	types.go         type information
//	prose.go         the lines of comments and documents
package main
