// Lets a binary that is linked on Debian 12 start on the older systems of packaging/systems.json.
//
// Swift's static libraries call three functions whose default symbol versions those systems lack.
// These hidden definitions take the calls, and pass them to the earlier versions, which differ only
// in legacy math error handling and in unwinding a cancelled thread. --wrap cannot do this: gold
// also wraps the versioned reference, and the wrapper would call itself.
#include <stdlib.h>

#if defined(__GLIBC__) && defined(__x86_64__)
#define FIRST_GLIBC "GLIBC_2.2.5"
#elif defined(__GLIBC__) && defined(__aarch64__)
#define FIRST_GLIBC "GLIBC_2.17"
#endif

#ifdef FIRST_GLIBC
#define HIDDEN __attribute__((visibility("hidden")))
// std::condition_variable::wait(std::unique_lock<std::mutex> &)
#define WAIT "_ZNSt18condition_variable4waitERSt11unique_lockISt5mutexE"

double dst_earlier_hypot(double x, double y);
float dst_earlier_hypotf(float x, float y);
void dst_earlier_wait(void *condition, void *lock);
__asm__(".symver dst_earlier_hypot, hypot@" FIRST_GLIBC);
__asm__(".symver dst_earlier_hypotf, hypotf@" FIRST_GLIBC);
__asm__(".symver dst_earlier_wait, " WAIT "@GLIBCXX_3.4.11");

HIDDEN double hypot(double x, double y) { return dst_earlier_hypot(x, y); }
HIDDEN float hypotf(float x, float y) { return dst_earlier_hypotf(x, y); }

HIDDEN void dst_wait(void *condition, void *lock) __asm__(WAIT);
void dst_wait(void *condition, void *lock) { dst_earlier_wait(condition, lock); }
#endif
