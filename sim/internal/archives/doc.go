// Package archives implements the simulator's checks of continuous backup. It compares the objects in
// the backup destination, and the states that the production code restores from them, with the chosen
// values that package oracle has recorded.
package archives
