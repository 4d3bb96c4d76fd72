package main

import "os"

func Example() {
	os.Args = []string{"example", "../../model/testdata/homes", "size=100", "city=Oslo"}
	main()
	// Output: 430
}
