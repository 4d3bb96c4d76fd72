//go:build !race

package process

const raceDetector = false

const slower = 1
