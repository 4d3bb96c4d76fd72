package custom

import (
	"fmt"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
)

// catch calls f, and turns a panic into an error that begins with the user's file and line.
func catch(f func() error) (err error) {
	defer func() {
		if value := recover(); value != nil {
			err = panicError(value, panicFrames())
		}
	}()
	return f()
}

// panicFrames returns the calls that have led to the current panic, innermost first, without those of the runtime and of
// this package.
func panicFrames() (frames []runtime.Frame) {
	counters := make([]uintptr, 64)
	all := runtime.CallersFrames(counters[:runtime.Callers(0, counters)])
	for more := true; more; {
		var frame runtime.Frame
		frame, more = all.Next()
		if !isIn(frame, "runtime") && !isIn(frame, "parley/custom") {
			frames = append(frames, frame)
		}
	}
	return frames
}

func panicError(value any, frames []runtime.Frame) error {
	if len(frames) == 0 {
		return fmt.Errorf("panic: %v", value)
	}
	// The deepest call in the program's own module says more than one in a library.
	module := "main"
	if info, ok := debug.ReadBuildInfo(); ok && info.Main.Path != "" {
		module = info.Main.Path
	}
	own := max(0, slices.IndexFunc(frames, func(f runtime.Frame) bool { return isIn(f, "main") || isIn(f, module) }))
	var stack strings.Builder
	for _, frame := range frames[:min(len(frames), 8)] {
		fmt.Fprintf(&stack, "\n  %s\n    %s:%d", frame.Function, frame.File, frame.Line)
	}
	return fmt.Errorf("%s:%d: panic: %.2000s\nStack (most recent call first):%s",
		frames[own].File, frames[own].Line, fmt.Sprint(value), stack.String())
}

// isIn reports whether a function belongs to a package or to one below it. Tests do not belong to what they test.
func isIn(frame runtime.Frame, path string) bool {
	if path == "parley/custom" && strings.HasSuffix(frame.File, "_test.go") {
		return false
	}
	return strings.HasPrefix(frame.Function, path+".") || strings.HasPrefix(frame.Function, path+"/")
}
