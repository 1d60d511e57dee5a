/*
 * runtime/sanitizer: the sanitizer functions that libbrood calls. They are weak symbols, NULL unless the
 * program links a sanitizer's runtime, so one installed library serves programs built with and without
 * -fsanitize. The prototypes are those of <sanitizer/asan_interface.h> and its siblings, which not every
 * toolchain ships.
 */
#ifndef BROOD_RUNTIME_SANITIZER_H
#define BROOD_RUNTIME_SANITIZER_H

#include <stddef.h>

#define SANITIZER_SYMBOL(name) __asm__(#name) __attribute__((weak, visibility("default")))

void asan_start_switch(void **ret_fake_stack, const void *low, size_t size)
    SANITIZER_SYMBOL(__sanitizer_start_switch_fiber);
void asan_finish_switch(void *fake_stack, const void **ret_old_low, size_t *ret_old_size)
    SANITIZER_SYMBOL(__sanitizer_finish_switch_fiber);
void asan_unpoison(const volatile void *low, size_t size)
    SANITIZER_SYMBOL(__asan_unpoison_memory_region);

void lsan_add_roots(const void *low, size_t size) SANITIZER_SYMBOL(__lsan_register_root_region);
void lsan_remove_roots(const void *low, size_t size)
    SANITIZER_SYMBOL(__lsan_unregister_root_region);

void *tsan_current_fiber(void) SANITIZER_SYMBOL(__tsan_get_current_fiber);
void *tsan_create_fiber(unsigned flags) SANITIZER_SYMBOL(__tsan_create_fiber);
void tsan_destroy_fiber(void *fiber) SANITIZER_SYMBOL(__tsan_destroy_fiber);
void tsan_switch_to_fiber(void *fiber, unsigned flags) SANITIZER_SYMBOL(__tsan_switch_to_fiber);
void tsan_acquire(void *address) SANITIZER_SYMBOL(__tsan_acquire);
void tsan_release(void *address) SANITIZER_SYMBOL(__tsan_release);

/* True if the process runs under AddressSanitizer or ThreadSanitizer. */
static inline bool
sanitizer_is_present(void)
{
	return __builtin_expect(asan_start_switch != NULL || tsan_switch_to_fiber != NULL, 0);
}

#endif
