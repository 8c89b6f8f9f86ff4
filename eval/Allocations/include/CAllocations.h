#ifndef C_ALLOCATIONS_H
#define C_ALLOCATIONS_H

#include <stdbool.h>
#include <stdint.h>

/// The number and total size in bytes of a thread's allocations, including those already freed.
struct allocations {
  uint64_t count;
  uint64_t size;
};

/// Returns whether allocations are counted; false under a sanitizer, which replaces `malloc`.
bool allocations_are_counted(void);

/// Returns the calling thread's allocations since it started.
struct allocations allocations_of_thread(void);

/// Returns the heap bytes in use by all threads, including allocator overhead; zero under a
/// sanitizer.
uint64_t allocations_in_use(void);

/// Serves allocations of at least `size` bytes with mmap, so that freeing one returns its pages to
/// the system and growing arrays don't fragment the heap.
void allocations_set_mmap_threshold(int size);

/// Returns free heap memory to the system.
void allocations_trim(void);

/// Makes the kernel kill this process when the thread that started it exits.
void exit_with_parent(void);

#endif
