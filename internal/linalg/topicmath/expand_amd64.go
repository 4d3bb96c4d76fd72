package topicmath

import "parley/internal/process/simd"

// scatters says that the processor can store the lanes of a vector at different places, which needs AVX-512.
var scatters = simd.AVX512
