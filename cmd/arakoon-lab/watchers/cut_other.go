//go:build !linux

package watchers

import "errors"

func dropPackets([]int, bool) error { return errors.New("that needs Linux") }
