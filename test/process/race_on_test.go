//go:build race

package process

const raceDetector = true

// slower is what the race detector makes of time, roughly.
const slower = 3
