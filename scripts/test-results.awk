# Reads the output of go test -v, and prints about what go test prints without -v. It appends a line for each test to the
# file in the variable results, with tabs between PASS, FAIL or SKIP, the package, the test and the reason for a skip.

# The indented lines that follow belong to this test.
/^=== (RUN|PAUSE|CONT|NAME)/ {
	test = $3
	next
}

/^ *--- (PASS|FAIL|SKIP): / {
	result[$3] = substr($2, 1, 4)
	test = ""
	if ($2 != "FAIL:") next
}

# The last line of a package.
/^(ok  |FAIL|\?   )\t/ {
	if ($1 == "FAIL") print_failures()
	if ($1 != "?") print
	fflush()
	for (name in result) {
		print result[name] "\t" $2 "\t" name "\t" (result[name] == "SKIP" ? last_message[name] : "") >>results
		fflush(results) # whole lines, since other steps append to the same file
	}
	split("", result)
	split("", last_message)
	count = 0
	test = ""
	next
}

{
	lines[++count] = $0
	owners[count] = /^    / ? test : ""
	if (sub(/^ +[^ ]+\.go:[0-9]+: /, "")) last_message[test] = $0
}

END { print_failures() }

# print_failures prints the lines of the package, except those of tests that have passed or skipped.
function print_failures(    i, owner, previous) {
	for (i = 1; i <= count; i++) {
		owner = owners[i]
		if (owner in result && result[owner] != "FAIL") continue
		if (owner != "" && owner != previous) print "=== " owner
		print lines[i]
		previous = owner
	}
}
