/* Replaces the C library's clocks, timed waits, entropy, connect() and file functions for everyway.live.
   Linux with glibc only.

   Servers and commands load this library through LD_PRELOAD. Python is already running when a test begins, so there
   everyway_patch() rewrites the global offset tables of the loaded objects instead, which has the same effect.

   What a hook does depends on the role of the process:
     SERVER  The time of day and the entropy come from the shared page. It can connect to nothing but itself.
     TEST    The time of day is the page's. Connections to the servers' aliases are redirected, and logged. While the
             guard is on, nothing can be sent to another PostgreSQL or Redis.
     HELPER  A program that the test started while the guard was on. Only the guard applies.
     ACTOR   All clocks are virtual. A timed wait publishes its deadline and blocks until the scheduler signals the
             thread. Connections lead to the proxy or are refused, and so are programs that would not load this library.
             Changes to files go to private copies.

   Under pytest --races, what is meant for another PostgreSQL or Redis goes to ours instead.

   shim.py mirrors struct page. */
#define _GNU_SOURCE
#include <alloca.h>
#include <arpa/inet.h>
#include <dirent.h>
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <link.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <netdb.h>
#include <poll.h>
#include <pthread.h>
#include <semaphore.h>
#include <signal.h>
#include <spawn.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <sys/uio.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#define SECOND 1000000000LL
#define MAX_ROUTES 64
#define MAX_TIMERS 256
#define MAX_PIDS 1024
#define MAX_DESCRIPTORS 65536
#define ADDRESS_BYTES 108
#define WAKE_SIGNAL (SIGRTMIN + 5)
#define FIRST_VIRTUAL_PID 5000000 /* above the largest real process id */
#define HELPER_WAIT (SECOND / 4)  /* the longest real wait of a sleep in the test */
#define MAX_SPINS 100             /* rounds of a loop that polls without waiting and reads the clock */
#define CONNECT_KEY 0x65766572    /* an extra argument that marks the connect() calls of this library */
#define IO_URING_SETUP 425        /* the number of a system call that old headers lack */
#define NANOSECONDS(t) ((t)->tv_sec * SECOND + (t)->tv_nsec)
#define REAL(name) ({ static __typeof__(hook_##name) *real; if (!real) real = dlsym(RTLD_NEXT, #name); real; })

enum role { NONE, SERVER, TEST, ACTOR, HELPER };
enum guard { OFF, SOCKETS, SOCKETS_AND_PROGRAMS };
enum route { POSTGRES_SOCKET_ROUTE, POSTGRES_PORT_ROUTE, REDIS_PORT_ROUTE }; /* as in routes.py */
enum refusal { ALLOWED, ADDRESS, PROGRAM, URL, POSTGRES, REDIS, ENCRYPTED, TIMER, FOLDER };

static volatile struct page {
  int64_t now;          /* nanoseconds since 1970; 0 selects the real time */
  int64_t boot;         /* the virtual time at which the monotonic clock was 0 */
  uint64_t entropy;     /* for servers: the state of the generator; 0 selects real entropy */
  int32_t attached;     /* the number of programs that have loaded this library */
  int32_t sleep_advances; /* whether a sleep of the test's main thread advances the clock */
  int32_t has_effects;  /* set by an actor that changes something outside the servers */
  int32_t has_read_time, has_drawn; /* set by an actor that reads the time of day, or draws random numbers */
  int32_t route_count;
  int32_t guard;        /* enum guard, for the test */
  int32_t has_helpers;  /* whether the test has started a thread or a process under the guard */
  int32_t test_pid;
  int32_t refusal;      /* enum refusal: why `refused` was refused */
  int32_t refused_role; /* the role of the process that was refused */
  int32_t refused_tid;  /* and its thread */
  int32_t sender_tid;   /* the latest of the test's other threads that sent something to a server */
  int32_t redirects;    /* whether our servers stand in for any PostgreSQL and Redis */
  int32_t project_port; /* the port in the project's DATABASE_URL, or 0 */
  int32_t first_pid, pid_count;
  int32_t pids[MAX_PIDS]; /* the real ids of an actor's processes; the virtual ones count up from first_pid */
  char refused[256];    /* the first address or program that was refused */
  char folder[ADDRESS_BYTES]; /* contains the files of all servers */
  char proxy[ADDRESS_BYTES];
  char files[ADDRESS_BYTES];  /* for an actor: the folder with the private files of its schedule */
  struct { char address[ADDRESS_BYTES], path[ADDRESS_BYTES]; } routes[MAX_ROUTES];
  struct { int32_t pid, tid; int64_t deadline, interval; } timers[MAX_TIMERS]; /* the interval of a wait is -1 */
} *page;

static enum role role;
static uint64_t entropy, forks;
static int virtualizes_forks;
static char library[PATH_MAX], page_variable[PATH_MAX], role_variable[64]; /* for the programs that this one starts */
static char hash_seed_variable[32]; /* each life of an actor has its own, as a new interpreter would */
static int log_descriptor = -1;
static struct { int32_t route; int64_t inode; } routed[MAX_DESCRIPTORS]; /* the last routed socket of each descriptor */
static void (*on_connect)(int route), (*on_send)(int descriptor), (*on_sleep)(int64_t end);

int64_t everyway_source(void) { return SOURCE; }
void everyway_patch(void);

static int refuse(enum refusal why, const char *what) {
  if ((role == TEST || role == HELPER) && !page->route_count) /* the session has ended, and cannot report it */
    dprintf(STDERR_FILENO, "everyway stopped code outside the tests from using %s, which is no private server.\n", what);
  if (!page->refused[0]) {
    page->refusal = why, page->refused_role = role, page->refused_tid = syscall(SYS_gettid);
    snprintf((char *)page->refused, sizeof page->refused, "%.255s", *what ? what : "a socket");
  }
  return errno = EACCES, -1;
}

static void note_helper(void) {
  if (role == TEST && page->guard == SOCKETS_AND_PROGRAMS) page->has_helpers = 1;
}

/* Process ids. Those of an actor and its forks are virtual, because programs put them into names and keys. A child of
   vfork() or posix_spawn() keeps its real id. Either way all processes of the actor agree on it. */

static pid_t real_pid(void) { return syscall(SYS_getpid); }
static int pid_count(void) { return role != ACTOR ? 0 : page->pid_count < MAX_PIDS ? page->pid_count : MAX_PIDS; }

static pid_t to_virtual(pid_t pid) {
  for (int slot = pid > 0 ? pid_count() : 0; slot--;)
    if (page->pids[slot] == pid) return page->first_pid + slot;
  return pid;
}

/* A negative id names a process group. */
static pid_t to_real(pid_t pid) {
  int count = pid_count(), slot = count ? abs(pid) - page->first_pid : -1;
  if (slot < 0 || slot >= count || !page->pids[slot]) return pid;
  return pid < 0 ? -page->pids[slot] : page->pids[slot];
}

static pid_t hook_fork(void) {
  note_helper();
  int slot = virtualizes_forks ? __sync_fetch_and_add(&page->pid_count, 1) : MAX_PIDS;
  pid_t pid = REAL(fork)();
  if (pid >= 0 && slot < MAX_PIDS) page->pids[slot] = pid ? pid : real_pid(); /* whichever runs first needs it */
  return to_virtual(pid);
}

static pid_t hook_getpid(void) { return to_virtual(real_pid()); }
static pid_t hook_getppid(void) { return to_virtual(syscall(SYS_getppid)); }
static pid_t hook_getpgid(pid_t pid) { return to_virtual(syscall(SYS_getpgid, to_real(pid))); }
static pid_t hook_getpgrp(void) { return hook_getpgid(0); }
static pid_t hook_getsid(pid_t pid) { return to_virtual(syscall(SYS_getsid, to_real(pid))); }
static int hook_setpgid(pid_t pid, pid_t group) { return syscall(SYS_setpgid, to_real(pid), to_real(group)); }
static int hook_kill(pid_t pid, int number) { return syscall(SYS_kill, to_real(pid), number); }
static int hook_killpg(pid_t group, int number) { return REAL(killpg)(to_real(group), number); }

static pid_t hook_wait4(pid_t pid, int *status, int options, void *usage) {
  return to_virtual(REAL(wait4)(to_real(pid), status, options, usage));
}
static pid_t hook_wait3(int *status, int options, void *usage) { return hook_wait4(-1, status, options, usage); }
static pid_t hook_waitpid(pid_t pid, int *status, int options) { return hook_wait4(pid, status, options, NULL); }
static pid_t hook_wait(int *status) { return hook_waitpid(-1, status, 0); }

static int hook_waitid(idtype_t kind, id_t id, siginfo_t *child, int options) {
  int result = REAL(waitid)(kind, to_real(id), child, options);
  if (!result && child) child->si_pid = to_virtual(child->si_pid);
  return result;
}

/* psutil reads /proc/PID. */
static const char *with_real_pid(const char *path, char *buffer, size_t room) {
  char *rest;
  pid_t pid = role == ACTOR && path && !strncmp(path, "/proc/", 6) ? strtol(path + 6, &rest, 10) : 0;
  if (to_real(pid) == pid) return path;
  return snprintf(buffer, room, "/proc/%d%s", to_real(pid), rest), buffer;
}

static int hook_pthread_create(pthread_t *thread, const pthread_attr_t *options, void *(*run)(void *), void *argument) {
  return note_helper(), REAL(pthread_create)(thread, options, run, argument);
}

/* Celery's heartbeat carries it. */
static int hook_getloadavg(double *loads, int count) {
  if (role != ACTOR) return REAL(getloadavg)(loads, count);
  for (int i = 0; i < count && i < 3; i++) loads[i] = 0;
  return count < 3 ? count : 3;
}

/* Clocks. */

static int is_time_of_day(clockid_t id) { return id == CLOCK_REALTIME || id == CLOCK_REALTIME_COARSE; }
static int is_monotonic(clockid_t id) {
  return id == CLOCK_MONOTONIC || id == CLOCK_MONOTONIC_COARSE || id == CLOCK_MONOTONIC_RAW || id == CLOCK_BOOTTIME;
}
static int64_t origin(clockid_t id) { return is_time_of_day(id) ? 0 : page->boot; }
static struct timespec as_timespec(int64_t t) { return (struct timespec){t / SECOND, t % SECOND}; }

/* multiprocessing implements a timeout of 0 as a loop that polls until the clock is strictly past the deadline. To let
   that end without a step of the scheduler, one reading after many such rounds is a microsecond ahead. */
static __thread __attribute__((tls_model("initial-exec"))) struct { int has_polled, rounds; } spin;

static int note_poll(int ready) {
  spin.has_polled = !ready;
  if (ready) spin.rounds = 0;
  return ready;
}

static int64_t lead_of_clock(void) {
  if (!spin.has_polled) return 0;
  spin.has_polled = 0;
  spin.rounds = (spin.rounds + 1) % MAX_SPINS;
  return spin.rounds ? 0 : 1000;
}

static int hook_clock_gettime(clockid_t id, struct timespec *t) {
  if (is_time_of_day(id) ? role != NONE && page->now : role == ACTOR && is_monotonic(id)) {
    if (role == ACTOR && is_time_of_day(id)) page->has_read_time = 1;
    *t = as_timespec(page->now - origin(id) + (role == ACTOR ? lead_of_clock() : 0));
    return 0;
  }
  /* dlsym allocates, and Redis's allocator reads the clock while it starts. */
  return role == TEST ? REAL(clock_gettime)(id, t) : syscall(SYS_clock_gettime, id, t);
}

static int hook_gettimeofday(struct timeval *out, void *zone) {
  struct timespec t;
  hook_clock_gettime(CLOCK_REALTIME, &t);
  if (out) *out = (struct timeval){t.tv_sec, t.tv_nsec / 1000};
  if (zone) memset(zone, 0, sizeof(struct timezone));
  return 0;
}

static time_t hook_time(time_t *out) {
  struct timespec t;
  hook_clock_gettime(CLOCK_REALTIME, &t);
  return out ? *out = t.tv_sec : t.tv_sec;
}

/* Timed waits. */

static int publish_deadline(int64_t deadline) {
  for (int slot = 0; slot < MAX_TIMERS; slot++)
    if (__sync_bool_compare_and_swap(&page->timers[slot].pid, 0, real_pid())) {
      page->timers[slot].tid = syscall(SYS_gettid);
      page->timers[slot].deadline = deadline;
      page->timers[slot].interval = -1;
      return slot;
    }
  abort();
}

/* Evaluates `blocking`, a wait without a timeout, and then `timed_out` if the deadline ended it. */
#define WAIT_UNTIL(when, blocking, timed_out) ({                    \
  int64_t deadline = (when);                                        \
  int slot = publish_deadline(deadline), result = (blocking);       \
  page->timers[slot].pid = 0;                                       \
  result < 0 && errno == EINTR && page->now >= deadline ? (timed_out) : result; })

static int hook_poll(struct pollfd *set, nfds_t size, int ms) {
  if (role != ACTOR || ms < 0) return REAL(poll)(set, size, ms);
  if (!ms) return note_poll(REAL(poll)(set, size, 0));
  return WAIT_UNTIL(page->now + ms * 1000000LL, REAL(poll)(set, size, -1), REAL(poll)(set, size, 0));
}

static int hook___poll_chk(struct pollfd *set, nfds_t size, int ms, size_t bytes) { return hook_poll(set, size, ms); }

static int hook_ppoll(struct pollfd *set, nfds_t size, const struct timespec *t, const sigset_t *mask) {
  if (role != ACTOR || !t) return REAL(ppoll)(set, size, t, mask);
  if (!NANOSECONDS(t)) return note_poll(REAL(ppoll)(set, size, t, mask));
  return WAIT_UNTIL(page->now + NANOSECONDS(t), REAL(ppoll)(set, size, NULL, mask), hook_poll(set, size, 0));
}

static int hook_epoll_pwait(int fd, struct epoll_event *events, int size, int ms, const sigset_t *mask) {
  if (role != ACTOR || ms <= 0) return REAL(epoll_pwait)(fd, events, size, ms, mask);
  return WAIT_UNTIL(page->now + ms * 1000000LL, REAL(epoll_pwait)(fd, events, size, -1, mask), 0);
}

static int hook_epoll_wait(int fd, struct epoll_event *events, int size, int ms) {
  return hook_epoll_pwait(fd, events, size, ms, NULL);
}

static int hook_select(int size, fd_set *r, fd_set *w, fd_set *x, struct timeval *t) {
  if (role != ACTOR || !t) return REAL(select)(size, r, w, x, t);
  if (!t->tv_sec && !t->tv_usec) return note_poll(REAL(select)(size, r, w, x, t));
  return WAIT_UNTIL(page->now + t->tv_sec * SECOND + t->tv_usec * 1000LL, REAL(select)(size, r, w, x, NULL),
                    REAL(select)(size, r, w, x, &(struct timeval){0}));
}

static int hook_clock_nanosleep(clockid_t id, int flags, const struct timespec *t, struct timespec *left) {
  if (role == ACTOR) {
    int64_t end = NANOSECONDS(t) + (flags & TIMER_ABSTIME ? origin(id) : page->now);
    if (end <= page->now || !WAIT_UNTIL(end, pause(), 0)) return 0;
    if (left) *left = as_timespec(end - page->now);
    return EINTR;
  }
  if (role == TEST && page->now && page->sleep_advances && syscall(SYS_gettid) == real_pid()) {
    struct timespec start = {0};
    if (flags & TIMER_ABSTIME) hook_clock_gettime(id, &start);
    /* Whole milliseconds, so that the time spent since the caller read the clock does not show. */
    int64_t ms = (NANOSECONDS(t) - NANOSECONDS(&start) + 999999) / 1000000;
    if (ms <= 0) return 0;
    int64_t end = page->now + ms * 1000000;
    if (on_sleep) { /* an exception from a signal handler, as after Ctrl-C, would be lost in the callback */
      sigset_t all, before;
      sigfillset(&all);
      pthread_sigmask(SIG_BLOCK, &all, &before);
      on_sleep(end);
      pthread_sigmask(SIG_SETMASK, &before, NULL);
    }
    page->now = end;
    /* The test may be polling for something that a thread or a program does in real time. */
    struct timespec wait = as_timespec(ms * 1000000 < HELPER_WAIT ? ms * 1000000 : HELPER_WAIT);
    if (page->has_helpers) REAL(clock_nanosleep)(CLOCK_MONOTONIC, 0, &wait, NULL);
    return 0;
  }
  return REAL(clock_nanosleep)(id, flags, t, left);
}

static int hook_nanosleep(const struct timespec *t, struct timespec *left) {
  int error = hook_clock_nanosleep(CLOCK_MONOTONIC, 0, t, left);
  return error ? errno = error, -1 : 0;
}

static int hook_usleep(useconds_t us) {
  struct timespec t = as_timespec(us * 1000LL);
  return hook_nanosleep(&t, NULL);
}

/* Python's locks, events and queues wait on semaphores. */
static int wait_for_semaphore(sem_t *semaphore, int64_t end) {
  if (end <= page->now) return sem_trywait(semaphore) ? errno = ETIMEDOUT, -1 : 0;
  return WAIT_UNTIL(end, sem_wait(semaphore), (errno = ETIMEDOUT, -1));
}

static int hook_sem_clockwait(sem_t *semaphore, clockid_t id, const struct timespec *t) {
  if (role != ACTOR) return REAL(sem_clockwait)(semaphore, id, t);
  return wait_for_semaphore(semaphore, NANOSECONDS(t) + origin(id));
}

static int hook_sem_timedwait(sem_t *semaphore, const struct timespec *t) {
  if (role == ACTOR) return wait_for_semaphore(semaphore, NANOSECONDS(t));
  if (role == NONE || !page->now) return REAL(sem_timedwait)(semaphore, t);
  struct timespec end; /* the caller computed its deadline from the virtual time of day */
  syscall(SYS_clock_gettime, CLOCK_REALTIME, &end);
  end = as_timespec(NANOSECONDS(&end) + NANOSECONDS(t) - page->now);
  return REAL(sem_timedwait)(semaphore, &end);
}

static int hook_sigtimedwait(const sigset_t *set, siginfo_t *info, const struct timespec *t) {
  if (role != ACTOR || !t || !NANOSECONDS(t)) return REAL(sigtimedwait)(set, info, t);
  return WAIT_UNTIL(page->now + NANOSECONDS(t), sigwaitinfo(set, info), (errno = EAGAIN, -1));
}

/* Alarms. That of a process is a timer of its main thread, which turns the scheduler's signal into SIGALRM. It is kept
   in the page under the real process id, so it survives exec and is not inherited by a fork, as in the kernel. */

static int find_alarm(void) {
  pid_t pid = real_pid();
  for (int slot = 0; slot < MAX_TIMERS; slot++)
    if (page->timers[slot].pid == pid && page->timers[slot].interval >= 0) return slot;
  return -1;
}

static void handle_wake_signal(int number) {
  int slot = syscall(SYS_gettid) == real_pid() ? find_alarm() : -1;
  if (slot < 0 || page->now < page->timers[slot].deadline) return;
  int64_t interval = page->timers[slot].interval, late = page->now - page->timers[slot].deadline;
  if (interval) page->timers[slot].deadline += (late / interval + 1) * interval;
  else page->timers[slot].pid = 0;
  syscall(SYS_kill, real_pid(), SIGALRM);
}

static int64_t from_timeval(struct timeval t) { return t.tv_sec * SECOND + t.tv_usec * 1000LL; }
static struct timeval as_timeval(int64_t t) { return (struct timeval){t / SECOND, t % SECOND / 1000}; }

static int hook_getitimer(int which, struct itimerval *out) {
  if (role != ACTOR || which != ITIMER_REAL) return REAL(getitimer)(which, out);
  int slot = find_alarm();
  *out = (struct itimerval){0};
  if (slot < 0) return 0;
  int64_t left = page->timers[slot].deadline - page->now;
  out->it_value = as_timeval(left < 1000 ? 1000 : left); /* 0 would mean that there is none */
  out->it_interval = as_timeval(page->timers[slot].interval);
  return 0;
}

static int hook_setitimer(int which, const struct itimerval *wanted, struct itimerval *previous) {
  if (role != ACTOR || which != ITIMER_REAL) return REAL(setitimer)(which, wanted, previous);
  int64_t delay = wanted ? from_timeval(wanted->it_value) : 0, interval = wanted ? from_timeval(wanted->it_interval) : 0;
  if (delay < 0 || interval < 0) return errno = EINVAL, -1;
  if (previous) hook_getitimer(which, previous);
  int slot = find_alarm();
  if (slot >= 0) page->timers[slot].pid = 0;
  if (!delay) return 0;
  slot = publish_deadline(page->now + delay);
  page->timers[slot].tid = real_pid();
  page->timers[slot].interval = interval;
  return 0;
}

static unsigned hook_alarm(unsigned seconds) {
  if (role != ACTOR) return REAL(alarm)(seconds);
  struct itimerval previous;
  hook_setitimer(ITIMER_REAL, &(struct itimerval){.it_value.tv_sec = seconds}, &previous);
  time_t rounded = previous.it_value.tv_sec + (previous.it_value.tv_usec >= 500000);
  return rounded ? rounded : previous.it_value.tv_usec > 0;
}

/* The kernel's other timers would run in real time. Without timer_create(), programs such as timeout use alarm(). */
static int hook_timer_create(clockid_t id, struct sigevent *event, timer_t *timer) {
  return role == ACTOR ? errno = ENOSYS, -1 : REAL(timer_create)(id, event, timer);
}

static int hook_timerfd_settime(int fd, int flags, const struct itimerspec *wanted, struct itimerspec *previous) {
  if (role == ACTOR && NANOSECONDS(&wanted->it_value)) return refuse(TIMER, "timerfd_settime()");
  return REAL(timerfd_settime)(fd, flags, wanted, previous);
}

/* Entropy. */

static uint64_t mix(uint64_t z) { /* SplitMix64 */
  z = (z ^ z >> 30) * 0xbf58476d1ce4e5b9;
  z = (z ^ z >> 27) * 0x94d049bb133111eb;
  return z ^ z >> 31;
}

static int fill_with_seeded_bytes(void *out, size_t size) {
  volatile uint64_t *state = role == ACTOR ? &entropy : role == SERVER && page->entropy ? &page->entropy : NULL;
  if (role == ACTOR) page->has_drawn = 1;
  for (size_t i = 0; state && i < size; i++) ((char *)out)[i] = mix(*state += 0x9e3779b97f4a7c15);
  return state != NULL;
}

static ssize_t hook_getrandom(void *out, size_t size, unsigned flags) {
  return fill_with_seeded_bytes(out, size) ? (ssize_t)size : syscall(SYS_getrandom, out, size, flags);
}

static int hook_getentropy(void *out, size_t size) { return hook_getrandom(out, size, 0) < 0 ? -1 : 0; }

/* OpenSSL's generator, behind PostgreSQL's gen_random_uuid(). */
static int hook_RAND_bytes(unsigned char *out, int size) {
  for (ssize_t got; size > 0; out += got, size -= got)
    if ((got = hook_getrandom(out, size, 0)) < 0) return 0;
  return 1;
}

/* Pythons that were built for an old glibc call getrandom through syscall(). */
static long hook_syscall(long number, long a, long b, long c, long d, long e, long f) {
#ifdef SYS_pidfd_open
  if (number == SYS_pidfd_open) a = to_real(a);
#endif
  return number == SYS_getrandom ? hook_getrandom((void *)a, b, c) : syscall(number, a, b, c, d, e, f);
}

/* Redis seeds its hash tables from /dev/urandom. All copies of the server must list a set in the same order. */
static const char *without_entropy(const char *path) {
  return role == SERVER && path && !strcmp(path, "/dev/urandom") ? "/dev/zero" : path;
}

/* Connections. */

static int hook_connect(int fd, const struct sockaddr *to, socklen_t size);

static void format_address(const struct sockaddr *to, socklen_t size, char *text, size_t room) {
  char host[INET6_ADDRSTRLEN] = "";
  const struct sockaddr_in *v4 = (const void *)to;
  const struct sockaddr_in6 *v6 = (const void *)to;
  if (to->sa_family == AF_UNIX)
    snprintf(text, room, "%.*s", (int)(size - offsetof(struct sockaddr_un, sun_path)), ((struct sockaddr_un *)to)->sun_path);
  else if (to->sa_family == AF_INET)
    snprintf(text, room, "%s:%d", inet_ntop(AF_INET, &v4->sin_addr, host, sizeof host), ntohs(v4->sin_port));
  else if (to->sa_family == AF_INET6 && IN6_IS_ADDR_V4MAPPED(&v6->sin6_addr))
    snprintf(text, room, "%s:%d", inet_ntop(AF_INET, v6->sin6_addr.s6_addr + 12, host, sizeof host), ntohs(v6->sin6_port));
  else if (to->sa_family == AF_INET6)
    snprintf(text, room, "[%s]:%d", inet_ntop(AF_INET6, &v6->sin6_addr, host, sizeof host), ntohs(v6->sin6_port));
  else
    snprintf(text, room, "an address of family %d", to->sa_family);
}

static int find_route(const char *address) {
  for (int route = 0; route < page->route_count; route++)
    if (!strcmp(address, (char *)page->routes[route].address)) return route;
  return -1;
}

static int is_in_folder(const char *path) {
  return page->folder[0] && !strncmp(path, (char *)page->folder, strlen((char *)page->folder));
}

static int is_redirecting(void) { return role >= TEST && page->redirects; }

/* Returns the route of the server that the code at `caller` expects on a port, or -1. */
static int guess_route(const char *port, void *caller) {
  Dl_info object;
  int number = port ? atoi(port) : 0;
  if (number && number == page->project_port) return POSTGRES_PORT_ROUTE;
  if (number == 6379 || number == 6380) return REDIS_PORT_ROUTE;
  int is_libpq = dladdr(caller, &object) && object.dli_fname && strstr(object.dli_fname, "/libpq");
  return is_libpq || (number >= 5432 && number <= 5439) ? POSTGRES_PORT_ROUTE : -1;
}

static int find_substitute(const char *address, void *caller) {
  if (role != ACTOR && is_in_folder(address)) return -1;
  if (strstr(address, ".s.PGSQL.")) return POSTGRES_SOCKET_ROUTE;
  return *address == '/' || !strchr(address, ':') ? -1 : guess_route(strrchr(address, ':') + 1, caller);
}

static int64_t inode(int fd) {
  struct stat status;
  return fstat(fd, &status) ? 0 : (int64_t)status.st_ino;
}

/* The inode is compared because the descriptor may have been closed and reused. */
static int is_routed(int fd) {
  return fd >= 0 && fd < MAX_DESCRIPTORS && routed[fd].inode && routed[fd].inode == inode(fd);
}

static void note_route(int fd, int route) {
  if (fd < MAX_DESCRIPTORS) routed[fd].route = route, routed[fd].inode = inode(fd);
}

/* Makes `fd` a connection to a unix socket, whatever kind of socket it was. */
static int reconnect(int fd, const volatile char *path) {
  struct sockaddr_un to = {.sun_family = AF_UNIX};
  memcpy(to.sun_path, (const char *)path, ADDRESS_BYTES);
  int status = fcntl(fd, F_GETFL), flags = fcntl(fd, F_GETFD), fresh = socket(AF_UNIX, SOCK_STREAM, 0);
  int failed = fresh < 0 || syscall(SYS_connect, fresh, &to, sizeof to, (long)CONNECT_KEY) || dup2(fresh, fd) < 0;
  int error = errno;
  close(fresh);
  if (failed) return errno = error, -1;
  fcntl(fd, F_SETFL, status);
  return fcntl(fd, F_SETFD, flags);
}

/* Connects `fd` to the proxy and sends the header that actors/process.py reads. `inherited` is the inode of the
   test's connection that this one replaces, or 0. */
int everyway_connect_to_proxy(int fd, int route, int64_t inherited) {
  if (reconnect(fd, page->proxy)) return -1;
  note_route(fd, route);
  int64_t header[] = {route, inherited, inode(fd)};
  return write(fd, header, sizeof header) == sizeof header ? 0 : -1;
}

/* For dblink, postgres_fdw, subscriptions, COPY PROGRAM, and Redis's REPLICAOF and MIGRATE. An address of the private
   PostgreSQL leads to the server that asks, so that a copy cannot change its original. */
static int connect_from_server(int fd, const struct sockaddr *to, socklen_t size, void *caller) {
  char address[ADDRESS_BYTES + 1];
  int type = 0;
  getsockopt(fd, SOL_SOCKET, SO_TYPE, &type, &(socklen_t){sizeof type});
  if (type != SOCK_STREAM) return syscall(SYS_connect, fd, to, size); /* the statistics of PostgreSQL 14 */
  format_address(to, size, address, sizeof address);
  int route = is_in_folder(address) && strstr(address, ".s.PGSQL.") ? POSTGRES_SOCKET_ROUTE : find_route(address);
  if (route < 0 && page->redirects) route = find_substitute(address, caller);
  if (route != POSTGRES_SOCKET_ROUTE && route != POSTGRES_PORT_ROUTE) return refuse(ADDRESS, address);
  if (reconnect(fd, (char[ADDRESS_BYTES]){"../.s.PGSQL.5432"})) return -1; /* it works in the folder of its data */
  return note_route(fd, route), 0;
}

static int hook_connect(int fd, const struct sockaddr *to, socklen_t size) {
  char address[ADDRESS_BYTES + 1];
  if (role == SERVER && to) return connect_from_server(fd, to, size, __builtin_return_address(0));
  if ((role != TEST && role != ACTOR && !is_redirecting()) || !to) return REAL(connect)(fd, to, size);
  format_address(to, size, address, sizeof address);
  int route = find_route(address);
  if (route < 0 && is_redirecting()) route = find_substitute(address, __builtin_return_address(0));
  if (route < 0) return role == ACTOR ? refuse(ADDRESS, address) : REAL(connect)(fd, to, size);
  if (role == ACTOR) return everyway_connect_to_proxy(fd, route, 0);
  if (!page->routes[route].path[0] && on_connect) on_connect(route); /* starts the server */
  if (!page->routes[route].path[0]) return errno = ECONNREFUSED, -1;
  if (reconnect(fd, page->routes[route].path)) return -1;
  return note_route(fd, route), 0;
}

/* Makes the kernel refuse each connect() that bypasses the hook, in this process and all its descendants. This is a
   second line of defence, which a kernel without seccomp lacks. */
void everyway_forbid_direct_connections(void) {
  struct sock_filter rules[] = {
    BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr)),
    /* libuv would bypass the hooks with these two. Without them it calls the C library. */
    BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_statx, 1, 0),
    BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, IO_URING_SETUP, 0, 1),
    BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | ENOSYS),
    BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_connect, 0, 3),
    BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, args[3])),
    BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, CONNECT_KEY, 1, 0),
    BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | EACCES),
    BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
  };
  struct sock_fprog program = {sizeof rules / sizeof *rules, rules};
  prctl(PR_SET_NO_NEW_PRIVS, 1L, 0L, 0L, 0L);
  syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER, SECCOMP_FILTER_FLAG_SPEC_ALLOW, &program);
}

/* A name server is a connection too, which the C library makes without calling our connect(). */
static int hook_getaddrinfo(const char *host, const char *port, const struct addrinfo *hints, struct addrinfo **out) {
  struct in6_addr number;
  char own[256] = "";
  if (host && role != NONE && page->redirects && guess_route(port, __builtin_return_address(0)) >= 0) host = "127.0.0.1";
  if (role != ACTOR || !host || inet_pton(AF_INET, host, &number) || inet_pton(AF_INET6, host, &number))
    return REAL(getaddrinfo)(host, port, hints, out);
  gethostname(own, sizeof own - 1);
  if (!strcmp(host, "localhost") || !strcmp(host, own)) return REAL(getaddrinfo)("127.0.0.1", port, hints, out);
  return refuse(ADDRESS, host), EAI_FAIL;
}

/* The caller believes that it has a TCP socket. */
static int hook_setsockopt(int fd, int level, int name, const void *value, socklen_t size) {
  int result = REAL(setsockopt)(fd, level, name, value, size);
  return result && errno == EOPNOTSUPP && is_routed(fd) ? 0 : result;
}

/* The guard. The test may use other services, so a server is recognised by what its client is about to send. */

static int begins_with_word(const char *data, size_t size, const char *words) {
  for (size_t length; *words; words += length + (words[length] == ' ')) {
    length = strcspn(words, " ");
    if (size > length && !strncasecmp(data, words, length) && memchr(" \r\n", data[length], 3)) return 1;
  }
  return 0;
}

/* What a script sends through netcat: a word in capitals, unless it opens HTTP, SMTP, FTP, NATS or STOMP. */
static int is_inline_redis_command(const char *data, size_t size) {
  size_t capitals = 0;
  while (capitals < size && data[capitals] >= 'A' && data[capitals] <= 'Z') capitals++;
  if (begins_with_word(data, size, "ping auth select flushall flushdb del")) return 1;
  return capitals >= 3 && capitals < size && memchr(" \r\n", data[capitals], 3) && !memmem(data, size, " HTTP/", 6) &&
         !begins_with_word(data, size, "EHLO HELO USER CONNECT STOMP");
}

/* `data` begins a message, but not necessarily the first one: the connection may be older than the hooks. */
static enum refusal recognize_protocol(const unsigned char *data, size_t size, const char *address) {
  const char *port = *address == '/' || !strchr(address, ':') ? "" : strrchr(address, ':');
  if (!strcmp(port, ":5432") || strstr(address, ".s.PGSQL.")) return POSTGRES;
  if (!strcmp(port, ":6379")) return REDIS;
  if (size >= 2 && data[0] == '*' && data[1] >= '1' && data[1] <= '9') return REDIS;
  if (is_inline_redis_command((const char *)data, size)) return REDIS;
  if (size >= 8 && !data[0] && !data[1]) { /* a startup packet, or a request for encryption or cancellation */
    int is_startup = !memcmp(data + 4, "\0\3\0", 3) && memmem(data + 8, size - 8, "user", 5);
    return is_startup || !memcmp(data + 4, "\x04\xd2\x16", 3) ? POSTGRES : ALLOWED;
  }
  if (size >= 5 && memchr("BCDEFHPQSXcdfp", data[0], 14) && data[1] < 8) return POSTGRES; /* a type and a length */
  if (size < 6 || data[1] != 3 || !strcmp(port, ":443")) return ALLOWED;
  /* TLS hides the protocol, unless the client's hello names HTTP. */
  if (data[0] == 0x16 && data[5] == 1)
    return memmem(data, size, "\x08http/1.1", 9) || memmem(data, size, "\x00\x03\x02h2", 5) ? ALLOWED : ENCRYPTED;
  return data[0] == 0x17 ? ENCRYPTED : ALLOWED;
}

static int descends_from_test(pid_t pid) {
  while (pid > 1 && pid != page->test_pid) {
    char text[512] = "", *name_end;
    snprintf(text, sizeof text, "/proc/%d/stat", pid);
    int fd = open(text, O_RDONLY | O_CLOEXEC);
    if (fd < 0) return 0;
    ssize_t size = read(fd, text, sizeof text - 1);
    close(fd);
    if (size <= 0 || !(name_end = memrchr(text, ')', size))) return 0;
    pid = atoi(name_end + strlen(") S "));
  }
  return pid == page->test_pid;
}

/* A helper may also reach a unix socket of the test's other children, as a script does that starts a server. */
static int is_own_server(int fd, const char *address) {
  struct ucred peer = {0};
  char link[32], folder[ADDRESS_BYTES] = "";
  if (find_route(address) >= 0 || is_in_folder(address)) return 1;
  if (getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &(socklen_t){sizeof peer}) || !peer.pid) return 0;
  snprintf(link, sizeof link, "/proc/%d/cwd", peer.pid); /* Redis's socket has a relative name */
  if (readlink(link, folder, sizeof folder - 1) > 0 && is_in_folder(folder)) return 1;
  return role == HELPER && descends_from_test(peer.pid);
}

/* getpeername() fails while a TCP connection is being established. SO_PEERNAME does not, but needs the exact size. */
static int find_peer(int fd, struct sockaddr_storage *peer, socklen_t *size) {
  if (!getpeername(fd, (void *)peer, size)) return 0;
  return getsockopt(fd, SOL_SOCKET, SO_PEERNAME, peer, &(socklen_t){sizeof(struct sockaddr_in6)}) &&
         getsockopt(fd, SOL_SOCKET, SO_PEERNAME, peer, &(socklen_t){sizeof(struct sockaddr_in)});
}

/* Returns whether `data` must not be sent, and then sets errno. */
static int is_blocked(int fd, const void *data, size_t size) {
  static struct { int64_t inode; enum refusal kind; } known[MAX_DESCRIPTORS];
  struct stat status;
  if ((role != TEST && role != HELPER) || !size || fstat(fd, &status) || !S_ISSOCK(status.st_mode)) return 0;
  int is_known = fd < MAX_DESCRIPTORS && known[fd].inode == (int64_t)status.st_ino, error = errno;
  if (is_known && known[fd].kind == ALLOWED) return 0;
  struct sockaddr_storage peer = {0};
  socklen_t length = sizeof peer;
  char address[ADDRESS_BYTES + 1];
  if (find_peer(fd, &peer, &length)) return errno = error, 0;
  format_address((void *)&peer, length, address, sizeof address);
  enum refusal kind = is_known ? known[fd].kind : *address ? recognize_protocol(data, size, address) : ALLOWED;
  if (!is_known && kind != ALLOWED && is_own_server(fd, address)) kind = ALLOWED;
  if (fd < MAX_DESCRIPTORS) known[fd].kind = kind, known[fd].inode = status.st_ino;
  if (kind == ALLOWED || (role == TEST && page->guard == OFF)) return errno = error, 0;
  /* The garbage collector may close an earlier test's connection, for which libpq sends Terminate. */
  if (size != 5 || *(const char *)data != 'X') refuse(kind, address);
  shutdown(fd, SHUT_RDWR); /* after a failed write, libpq waits for the server's explanation */
  return errno = EACCES, 1;
}

static int are_blocked(int fd, const struct iovec *parts, size_t count) {
  for (; count && !parts->iov_len; count--) parts++;
  return count && is_blocked(fd, parts->iov_base, parts->iov_len);
}

static void provide_account(int fd, const char *data, size_t size);

static ssize_t hook_write(int fd, const void *data, size_t size) {
  if (role != ACTOR && is_redirecting()) provide_account(fd, data, size); /* uvloop */
  return is_blocked(fd, data, size) ? -1 : REAL(write)(fd, data, size);
}

static ssize_t hook_writev(int fd, const struct iovec *parts, int count) {
  return count > 0 && are_blocked(fd, parts, count) ? -1 : REAL(writev)(fd, parts, count);
}

/* In the test, appends what was sent to the log that connection_log.py reads. In an actor, reports the call. */
static ssize_t note_sent(int fd, const struct iovec *parts, size_t count, ssize_t sent) {
  if (sent <= 0 || !is_routed(fd)) return sent;
  if (role == TEST && syscall(SYS_gettid) != real_pid()) page->sender_tid = syscall(SYS_gettid);
  ssize_t left = sent;
  for (size_t i = 0; role == TEST && i < count && left; i++) {
    int64_t size = (ssize_t)parts[i].iov_len < left ? (ssize_t)parts[i].iov_len : left;
    int64_t header[] = {routed[fd].route, inode(fd), size};
    if (writev(log_descriptor, (struct iovec[]){{header, sizeof header}, {parts[i].iov_base, size}}, 2) < 0) break;
    left -= size;
  }
  /* libpq sends its 5-byte Terminate from destructors, where Python must not be called. */
  if (role == ACTOR && on_send && sent > 5) on_send(fd);
  return sent;
}

static size_t format_query(char *out, const char *command, const char *name, const char *options) {
  uint32_t size = 5 + sprintf(out + 5, "%s \"%s\"%s", command, name, options), length = htonl(size);
  return *out = 'Q', memcpy(out + 1, &length, 4), size + 1;
}

/* Before a startup packet is sent, creates the role and the database that it names, since the server that we stand in
   for would have them. Each pair is tried once, and an error means that it exists. */
static void provide_account(int fd, const char *data, size_t size) {
  static const char startup[] = "\0\0\0\x17\0\3\0\0user\0postgres\0";
  static uint64_t provided[256];
  if (size < 10 || memcmp(data, "\0\0", 2) || memcmp(data + 4, "\0\3\0", 3) || data[size - 1]) return;
  if (!is_routed(fd) || routed[fd].route > POSTGRES_PORT_ROUTE) return;
  const char *user = "", *database = "";
  for (const char *name = data + 8, *value; name < data + size && *name; name = value + strlen(value) + 1) {
    if ((value = name + strlen(name) + 1) >= data + size) return;
    if (!strcmp(name, "user")) user = value;
    if (!strcmp(name, "database")) database = value;
  }
  if (!*database) database = user;
  if (strlen(user) > 63 || strlen(database) > 63 || strchr(user, '"') || strchr(database, '"')) return;
  char request[512], owner[80];
  size_t used = sizeof startup;
  memcpy(request, startup, used);
  used += format_query(request + used, "CREATE ROLE", user, " LOGIN SUPERUSER");
  sprintf(owner, " OWNER \"%s\"", user);
  used += format_query(request + used, "CREATE DATABASE", database, owner);
  memcpy(request + used, "X\0\0\0\4", 5), used += 5;
  uint64_t hash = 0;
  for (size_t i = 0; i < used; i++) hash = mix(hash + request[i] + 1);
  if (provided[hash % 256] == hash) return;
  provided[hash % 256] = hash;
  int admin = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0), error = errno;
  if (!reconnect(admin, page->routes[POSTGRES_SOCKET_ROUTE].path) && syscall(SYS_write, admin, request, used) > 0)
    for (ssize_t got; (got = read(admin, request, sizeof request)) > 0 || (got < 0 && errno == EINTR);) {}
  close(admin);
  errno = error;
}

static ssize_t hook_sendto(int fd, const void *data, size_t size, int flags, const struct sockaddr *to, socklen_t length) {
  char address[ADDRESS_BYTES + 1];
  if (role == ACTOR && to) return format_address(to, length, address, sizeof address), refuse(ADDRESS, address);
  if (is_blocked(fd, data, size)) return -1;
  if (role != ACTOR && is_redirecting()) provide_account(fd, data, size);
  return note_sent(fd, &(struct iovec){(void *)data, size}, 1, REAL(sendto)(fd, data, size, flags, to, length));
}

static ssize_t hook_send(int fd, const void *data, size_t size, int flags) {
  return hook_sendto(fd, data, size, flags, NULL, 0);
}

static ssize_t hook_sendmsg(int fd, const struct msghdr *message, int flags) {
  char address[ADDRESS_BYTES + 1];
  if (role == ACTOR && message->msg_name && message->msg_namelen)
    return format_address(message->msg_name, message->msg_namelen, address, sizeof address), refuse(ADDRESS, address);
  if (are_blocked(fd, message->msg_iov, message->msg_iovlen)) return -1;
  return note_sent(fd, message->msg_iov, message->msg_iovlen, REAL(sendmsg)(fd, message, flags));
}

/* Private files. An actor reads the real files, but changes only copies, which all processes of one schedule share.

   The copy of /a/b is FILES/copies/a/b, and takes precedence. A link in FILES/removed names each path that was removed
   or renamed; it hides the original and all below it. The parents of both kinds of path have copies, so nothing has
   changed below a folder without one. actors/private_files.py reads and removes FILES after each schedule.

   This section makes its own system calls, because in a program that preloads the library, names lead to the hooks. */

#define MAX_LINKS 40
#define MAX_LOG_BYTES (4 << 20) /* the copy of a longer file starts empty if it is only appended to */
#define COPY_BYTES (PATH_MAX + 2 * ADDRESS_BYTES)

static char private_folder[ADDRESS_BYTES]; /* FILES, with a final slash; empty if files are real */

struct place {
  char name[PATH_MAX];   /* absolute and without links; empty for the root */
  char copy[COPY_BYTES];
  int has_copy, has_original, is_hidden;
  struct stat status;    /* of the copy if there is one, and otherwise of the original */
};

static int fail(int error) { return errno = error, -1; }
static int exists(const struct place *place) { return place->has_copy || place->has_original; }
static int is_folder(const struct place *place) { return exists(place) && S_ISDIR(place->status.st_mode); }
static const char *original(const struct place *place) { return *place->name ? place->name : "/"; }
static int raw_open(const char *path, int flags, mode_t mode) { return syscall(SYS_openat, AT_FDCWD, path, flags, mode); }

static int raw_lstat(const char *path, struct stat *out) {
  return syscall(SYS_newfstatat, AT_FDCWD, path, out, AT_SYMLINK_NOFOLLOW);
}

static int read_link(const char *path, char out[PATH_MAX]) {
  ssize_t size = syscall(SYS_readlinkat, AT_FDCWD, path, out, PATH_MAX - 1);
  return size < 0 ? -1 : (out[size] = 0);
}

/* Turns the path of a copy or of a listing into that of its original. */
static void strip_private_folder(char *path) {
  size_t length = strlen(private_folder);
  if (!length || strncmp(path, private_folder, length)) return;
  const char *rest = strchrnul(path + length, '/');
  memmove(path, *rest ? rest : "/", *rest ? strlen(rest) + 1 : 2);
}

static const char *removal_mark(const char *name, char out[2 * ADDRESS_BYTES]) {
  uint64_t hash = 0;
  for (; *name; name++) hash = mix(hash + (unsigned char)*name);
  return sprintf(out, "%sremoved/%lx", private_folder, hash), out;
}

/* Fills in the rest of a place from its name. `is_hidden` must be that of its parent. */
static void look_up(struct place *place) {
  char mark[2 * ADDRESS_BYTES];
  struct stat status;
  sprintf(place->copy, "%scopies%s", private_folder, place->name);
  place->is_hidden = place->is_hidden || !raw_lstat(removal_mark(place->name, mark), &status);
  place->has_original = !place->is_hidden && !raw_lstat(original(place), &place->status);
  place->has_copy = !raw_lstat(place->copy, &status);
  if (place->has_copy) place->status = status;
}

/* Returns the path at which a place is read. A folder keeps its identity when it gets a copy. */
static const char *visible_path(const struct place *place) {
  if (place->has_original && (!place->has_copy || is_folder(place))) return original(place);
  return place->has_copy || place->is_hidden ? place->copy : original(place);
}

/* Follows a path as the kernel would if the copies were the files. Returns 1 if it may lead to a file of the user's, 0
   if it must be passed on as it is, and -1 after an error. */
static int resolve(int folder, const char *path, int follows_last, struct place *place) {
  char pending[2 * PATH_MAX + 2] = "", text[PATH_MAX];
  if (!*private_folder || !path || !*path || strlen(path) >= PATH_MAX) return 0;
  if (*path != '/') {
    sprintf(text, folder == AT_FDCWD ? "/proc/self/cwd" : "/proc/self/fd/%d", folder);
    if (read_link(text, pending) || *pending != '/') return 0;
    strcat(pending, "/");
  }
  strip_private_folder(strcat(pending, path));
  if (is_in_folder(pending)) return 0;
  *place->name = place->is_hidden = 0;
  look_up(place);
  int links = 0;
  for (char *next = pending; *(next += strspn(next, "/"));) {
    size_t length = strcspn(next, "/"), used = strlen(place->name);
    char *rest = next + length;
    if (!is_folder(place)) return fail(exists(place) ? ENOTDIR : ENOENT);
    if (used + length + 2 > PATH_MAX) return fail(ENAMETOOLONG);
    if (length == 1 && *next == '.') {
      next = rest;
      continue;
    }
    if (length == 2 && !strncmp(next, "..", 2)) {
      sprintf(text, "%.*s", (int)(used ? strrchr(place->name, '/') - place->name : 0), place->name);
    } else {
      sprintf(place->name + used, "/%.*s", (int)length, next);
      look_up(place);
      if (!exists(place) || !S_ISLNK(place->status.st_mode) || (!follows_last && !*rest)) {
        next = rest;
        continue;
      }
      if (++links > MAX_LINKS) return fail(ELOOP);
      if (read_link(visible_path(place), text)) return -1;
      /* A descriptor of a pipe or of a deleted file has no path. */
      if (!strncmp(place->name, "/proc/", 6) && (strstr(text, ":[") || strstr(text, " (deleted)"))) return 0;
      strip_private_folder(text);
      if (*text != '/') {
        if (used + strlen(text) + 2 > PATH_MAX) return fail(ENAMETOOLONG);
        memmove(text + used + 1, text, strlen(text) + 1);
        memcpy(text, place->name, used + 1);
      }
    }
    /* Start again from the root, with `text` in place of all that has been followed. */
    if (strlen(text) + strlen(rest) >= sizeof pending) return fail(ENAMETOOLONG);
    memmove(pending + strlen(text), rest, strlen(rest) + 1);
    next = memcpy(pending, text, strlen(text));
    *place->name = place->is_hidden = 0;
    look_up(place);
  }
  return strncmp(place->name, "/proc/", 6) && !is_in_folder(place->name);
}

static void make_parents(char *path) {
  for (char *slash = path + strlen(private_folder) - 1; slash; slash = strchr(slash + 1, '/')) {
    *slash = 0;
    syscall(SYS_mkdirat, AT_FDCWD, path, 0755);
    *slash = '/';
  }
}

static int copy_file(const struct place *place, int with_content) {
  int target = raw_open(place->copy, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
  if (target < 0) return errno == EEXIST ? 0 : -1; /* another thread was faster */
  int source = with_content ? raw_open(place->name, O_RDONLY | O_CLOEXEC, 0) : -1;
  ssize_t copied = 0;
  while (with_content && (copied = sendfile(target, source, NULL, 1 << 30)) > 0) {}
  int error = errno;
  fchmod(target, place->status.st_mode);
  futimens(target, (struct timespec[]){place->status.st_atim, place->status.st_mtim});
  close(source), close(target);
  if (copied < 0) syscall(SYS_unlinkat, AT_FDCWD, place->copy, 0);
  return copied < 0 ? fail(error) : 0;
}

/* Prepares a place for a change: its parents get copies, and so does the place itself if it exists. */
static int make_copy(struct place *place, int with_content) {
  char target[PATH_MAX];
  if (place->has_copy) return 0;
  make_parents(place->copy);
  if (!place->has_original) return 0;
  if (S_ISREG(place->status.st_mode)) return copy_file(place, with_content);
  if (S_ISDIR(place->status.st_mode)) return syscall(SYS_mkdirat, AT_FDCWD, place->copy, 0755);
  if (!S_ISLNK(place->status.st_mode)) return fail(EACCES);
  return read_link(place->name, target) ? -1 : syscall(SYS_symlinkat, target, AT_FDCWD, place->copy);
}

static int hide_original(struct place *place) {
  char mark[2 * ADDRESS_BYTES];
  if (!place->has_original) return 0;
  make_parents(place->copy);
  make_parents((char *)removal_mark(place->name, mark));
  return syscall(SYS_symlinkat, place->name, AT_FDCWD, mark);
}

/* Counts the entries that `folder`, the original or the copy of a place, has left. Given a `listing`, creates an
   empty entry of the same type in it for each. */
static int list_entries(const struct place *place, const char *folder, int listing) {
  char records[4096] __attribute__((aligned(8))), name[COPY_BYTES], mark[2 * ADDRESS_BYTES];
  struct stat status;
  int fd = raw_open(folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC, 0), count = 0;
  for (ssize_t size; (size = syscall(SYS_getdents64, fd, records, sizeof records)) > 0;)
    for (struct dirent64 *entry = (void *)records; (char *)entry < records + size; entry = (void *)entry + entry->d_reclen) {
      if (!strcmp(entry->d_name, ".") || !strcmp(entry->d_name, "..")) continue;
      sprintf(name, "%s/%s", place->name, entry->d_name);
      if (folder != place->copy && !raw_lstat(removal_mark(name, mark), &status)) continue;
      count++;
      if (listing < 0 || syscall(SYS_newfstatat, fd, entry->d_name, &status, AT_SYMLINK_NOFOLLOW)) continue;
      if (S_ISDIR(status.st_mode)) syscall(SYS_mkdirat, listing, entry->d_name, 0755);
      else if (S_ISLNK(status.st_mode)) syscall(SYS_symlinkat, ".", listing, entry->d_name);
      else syscall(SYS_mknodat, listing, entry->d_name, S_IFREG | 0600, 0);
    }
  close(fd);
  return count;
}

static int list_folder(const struct place *place, int listing) {
  int copies = place->has_copy ? list_entries(place, place->copy, listing) : 0;
  return copies + (place->has_original ? list_entries(place, original(place), listing) : 0);
}

/* READ and LIST follow a final link. So do CHANGE, which keeps the content, and the two after it. */
enum intent { READ, READ_LINK, LIST, CHANGE, APPEND, OVERWRITE, CHANGE_LINK, CREATE };

static int has_private_files(void) { return *private_folder && !syscall(SYS_faccessat, AT_FDCWD, private_folder, F_OK); }

/* Returns the path to use instead of `path`, which may point into `place`, or NULL after an error. */
static const char *private_path(int folder, const char *path, enum intent intent, struct place *place) {
  static int listings;
  int error = errno, follows = intent != READ_LINK && intent < CHANGE_LINK;
  int found = intent < CHANGE && !has_private_files() ? 0 : resolve(folder, path, follows, place);
  if (found <= 0) return found ? NULL : (errno = error, path);
  if (intent == CREATE && exists(place)) return fail(EEXIST), NULL;
  if (intent == LIST && is_folder(place) && place->has_copy && place->has_original) {
    char listing[COPY_BYTES];
    sprintf(listing, "%slisting-%d-%d%s/", private_folder, real_pid(), __sync_fetch_and_add(&listings, 1), place->name);
    make_parents(listing);
    int fd = raw_open(listing, O_RDONLY | O_DIRECTORY | O_CLOEXEC, 0);
    list_folder(place, fd);
    close(fd);
    return errno = error, strcpy(place->copy, listing);
  }
  if (intent < CHANGE || (exists(place) && S_ISCHR(place->status.st_mode))) return errno = error, visible_path(place);
  int is_long_log = intent == APPEND && exists(place) && place->status.st_size > MAX_LOG_BYTES;
  return make_copy(place, intent != OVERWRITE && !is_long_log) ? NULL : (errno = error, place->copy);
}

/* Evaluates `call` with `path` replaced. The test and the servers do not pay for the place on their stacks. */
#define WITH_PRIVATE(folder, path, intent, failure, call) \
  (!*private_folder || !path || (path = private_path(folder, path, intent, alloca(sizeof(struct place)))) ? (call) : (failure))

static enum intent intent_of_flags(int flags) {
  if ((flags & O_CREAT) && (flags & O_EXCL)) return CREATE;
  if ((flags & O_ACCMODE) == O_RDONLY && !(flags & (O_CREAT | O_TRUNC))) return flags & O_NOFOLLOW ? READ_LINK : READ;
  if (flags & O_NOFOLLOW) return CHANGE_LINK;
  return flags & O_TRUNC ? OVERWRITE : (flags & O_ACCMODE) == O_WRONLY && (flags & O_APPEND) ? APPEND : CHANGE;
}

static int flags_of_mode(const char *mode) {
  int access = strchr(mode, '+') ? O_RDWR : *mode == 'r' ? O_RDONLY : O_WRONLY;
  if (*mode == 'r') return access;
  return access | O_CREAT | (*mode == 'w' ? O_TRUNC : O_APPEND) | (strchr(mode, 'x') ? O_EXCL : 0);
}

/* During a schedule, a server writes nothing outside the session's folder, as COPY TO and lo_export() would. */
static int is_export(const char *path, int flags) {
  if (role != SERVER || !page->entropy || !path || *path != '/' || intent_of_flags(flags) < CHANGE) return 0;
  return strncmp(path, "/dev/", 5) && !is_in_folder(path);
}

static int hook_openat(int folder, const char *path, int flags, mode_t mode) {
  char buffer[256];
  if (is_export(path, flags)) return fail(EACCES);
  if (!*private_folder) return syscall(SYS_openat, folder, path, flags, mode); /* an allocator may be starting */
  path = with_real_pid(path, buffer, sizeof buffer);
  return WITH_PRIVATE(folder, path, intent_of_flags(flags), -1, syscall(SYS_openat, folder, path, flags, mode));
}

static int hook_open(const char *path, int flags, mode_t mode) { return hook_openat(AT_FDCWD, path, flags, mode); }
static int hook_creat(const char *path, mode_t mode) { return hook_open(path, O_WRONLY | O_CREAT | O_TRUNC, mode); }

static FILE *hook_fopen(const char *path, const char *mode) {
  /* If Valkey 9.1 finds a constant cycle counter there, it extrapolates the time of day and misses our jumps. */
  if (role == SERVER && path && !strcmp(path, "/proc/cpuinfo")) path = "/dev/null";
  if (is_export(path, flags_of_mode(mode))) return fail(EACCES), NULL;
  return WITH_PRIVATE(AT_FDCWD, path, intent_of_flags(flags_of_mode(mode)), NULL, REAL(fopen)(without_entropy(path), mode));
}

static FILE *hook_freopen(const char *path, const char *mode, FILE *file) {
  return WITH_PRIVATE(AT_FDCWD, path, intent_of_flags(flags_of_mode(mode)), NULL, REAL(freopen)(path, mode, file));
}

static enum intent reading(int flags) { return flags & AT_SYMLINK_NOFOLLOW ? READ_LINK : READ; }
static enum intent changing(int flags) { return flags & AT_SYMLINK_NOFOLLOW ? CHANGE_LINK : CHANGE; }

static int hook_fstatat(int folder, const char *path, void *out, int flags) {
  return WITH_PRIVATE(folder, path, reading(flags), -1, syscall(SYS_newfstatat, folder, path, out, flags));
}
static int hook_stat(const char *path, void *out) { return hook_fstatat(AT_FDCWD, path, out, 0); }
static int hook_lstat(const char *path, void *out) { return hook_fstatat(AT_FDCWD, path, out, AT_SYMLINK_NOFOLLOW); }
/* Programs that were built for glibc 2.32 or older call these. */
static int hook___xstat(int version, const char *path, void *out) { return hook_stat(path, out); }
static int hook___lxstat(int version, const char *path, void *out) { return hook_lstat(path, out); }
static int hook___fxstatat(int version, int folder, const char *path, void *out, int flags) {
  return hook_fstatat(folder, path, out, flags);
}

static ssize_t hook_readlinkat(int folder, const char *path, char *out, size_t room) {
  return WITH_PRIVATE(folder, path, READ_LINK, -1, syscall(SYS_readlinkat, folder, path, out, room));
}
static ssize_t hook_readlink(const char *path, char *out, size_t room) { return hook_readlinkat(AT_FDCWD, path, out, room); }

/* The functions that only need their path replaced. All their other arguments are passed in registers, like a long. */
#define PATH_FUNCTIONS(X) \
  X(access, READ) X(eaccess, READ) X(euidaccess, READ) X(chdir, READ) X(statvfs, READ) X(statvfs64, READ) \
  X(getxattr, READ) X(lgetxattr, READ_LINK) X(listxattr, READ) X(llistxattr, READ_LINK) X(scandir, LIST) \
  X(scandir64, LIST) X(chmod, CHANGE) X(chown, CHANGE) X(lchown, CHANGE_LINK) X(truncate, CHANGE) X(truncate64, CHANGE) \
  X(utime, CHANGE) X(utimes, CHANGE) X(lutimes, CHANGE_LINK) X(setxattr, CHANGE) X(lsetxattr, CHANGE_LINK) \
  X(removexattr, CHANGE) X(lremovexattr, CHANGE_LINK) X(mkdir, CREATE) X(mkfifo, CREATE) X(mknod, CREATE)
#define PATH_AT_FUNCTIONS(X) \
  X(faccessat, reading(b)) X(statx, reading(a)) X(fchmodat, changing(b)) X(fchownat, changing(c)) \
  X(utimensat, changing(b)) X(mkdirat, CREATE) X(mkfifoat, CREATE) X(mknodat, CREATE)
#define PATH_HOOK(name, intent) static long hook_##name(const char *path, long a, long b, long c, long d) { \
  return WITH_PRIVATE(AT_FDCWD, path, intent, -1, REAL(name)(path, a, b, c, d)); }
#define PATH_AT_HOOK(name, intent) static long hook_##name(int folder, const char *path, long a, long b, long c) { \
  return WITH_PRIVATE(folder, path, intent, -1, REAL(name)(folder, path, a, b, c)); }
PATH_FUNCTIONS(PATH_HOOK) PATH_AT_FUNCTIONS(PATH_AT_HOOK)

static DIR *hook_opendir(const char *path) { return WITH_PRIVATE(AT_FDCWD, path, LIST, NULL, REAL(opendir)(path)); }

static DIR *hook_fdopendir(int fd) {
  const char *path = ".";
  int listing = has_private_files() ? WITH_PRIVATE(fd, path, LIST, -1, *path == '/' ? raw_open(path, O_RDONLY, 0) : -1) : -1;
  if (listing >= 0) dup3(listing, fd, O_CLOEXEC), close(listing);
  return REAL(fdopendir)(fd);
}

static char *hook_getcwd(char *out, size_t room) {
  if ((out = REAL(getcwd)(out, room))) strip_private_folder(out);
  return out;
}

static char *hook_realpath(const char *path, char *out) {
  struct place *place = alloca(sizeof *place);
  int found = has_private_files() ? resolve(AT_FDCWD, path, 1, place) : 0;
  if (!found) return out ? REAL(realpath)(path, out) : canonicalize_file_name(path); /* dlsym may find an old version */
  if (found > 0 && !exists(place)) found = fail(ENOENT);
  return found < 0 ? NULL : out ? strcpy(out, original(place)) : strdup(original(place));
}

static int hook_symlinkat(const char *target, int folder, const char *path) {
  return WITH_PRIVATE(folder, path, CREATE, -1, syscall(SYS_symlinkat, target, folder, path));
}
static int hook_symlink(const char *target, const char *path) { return hook_symlinkat(target, AT_FDCWD, path); }

static int hook_linkat(int from_folder, const char *from, int folder, const char *path, int flags) {
  return WITH_PRIVATE(from_folder, from, flags & AT_SYMLINK_FOLLOW ? CHANGE : CHANGE_LINK, -1,
                      WITH_PRIVATE(folder, path, CREATE, -1, syscall(SYS_linkat, from_folder, from, folder, path, flags)));
}
static int hook_link(const char *from, const char *path) { return hook_linkat(AT_FDCWD, from, AT_FDCWD, path, 0); }

static int remove_place(struct place *place, int flags) {
  if (!exists(place)) return fail(ENOENT);
  if (is_folder(place) != !!(flags & AT_REMOVEDIR)) return fail(is_folder(place) ? EISDIR : ENOTDIR);
  if (is_folder(place) && list_folder(place, -1)) return fail(ENOTEMPTY);
  return place->has_copy && syscall(SYS_unlinkat, AT_FDCWD, place->copy, flags) ? -1 : hide_original(place);
}

static int hook_unlinkat(int folder, const char *path, int flags) {
  struct place *place = *private_folder ? alloca(sizeof *place) : NULL;
  int found = resolve(folder, path, 0, place);
  return found > 0 ? remove_place(place, flags) : found ? -1 : syscall(SYS_unlinkat, folder, path, flags);
}
static int hook_unlink(const char *path) { return hook_unlinkat(AT_FDCWD, path, 0); }
static int hook_rmdir(const char *path) { return hook_unlinkat(AT_FDCWD, path, AT_REMOVEDIR); }
static int hook_remove(const char *path) { return !hook_unlink(path) ? 0 : errno == EISDIR ? hook_rmdir(path) : -1; }

static int hook_renameat2(int from_folder, const char *from, int folder, const char *path, unsigned flags) {
  struct place *places = *private_folder ? alloca(2 * sizeof *places) : NULL, *source = places, *target = places + !!places;
  int has_source = resolve(from_folder, from, 0, source), has_target = has_source < 0 ? -1 : resolve(folder, path, 0, target);
  if (has_target < 0) return -1;
  if (!has_source && !has_target) return syscall(SYS_renameat2, from_folder, from, folder, path, flags);
  if (!has_source || !has_target) return fail(EXDEV);
  if (flags & ~RENAME_NOREPLACE) return fail(EINVAL);
  if (!exists(source)) return fail(ENOENT);
  if (flags && exists(target)) return fail(EEXIST);
  if (!strcmp(source->name, target->name)) return 0;
  if (is_folder(source) && source->has_original) return refuse(FOLDER, source->name);
  if (make_copy(source, 1) || (exists(target) && remove_place(target, is_folder(source) ? AT_REMOVEDIR : 0))) return -1;
  make_parents(target->copy);
  return syscall(SYS_renameat2, AT_FDCWD, source->copy, AT_FDCWD, target->copy, 0) ? -1 : hide_original(source);
}
static int hook_renameat(int from_folder, const char *from, int folder, const char *path) {
  return hook_renameat2(from_folder, from, folder, path, 0);
}
static int hook_rename(const char *from, const char *path) { return hook_renameat(AT_FDCWD, from, AT_FDCWD, path); }

/* The C library completes the template of a temporary name, and would create it without calling the hooks. */
static void complete_template(char *template, const char *path, int suffix) {
  if (template != path) memcpy(strchr(template, 0) - suffix - 6, strchr(path, 0) - suffix - 6, 6);
}

static int hook_mkostemps(char *template, int suffix, int flags) {
  const char *path = template;
  int fd = WITH_PRIVATE(AT_FDCWD, path, CREATE, -1, REAL(mkostemps)((char *)path, suffix, flags));
  if (fd >= 0) complete_template(template, path, suffix);
  return fd;
}
static int hook_mkostemp(char *template, int flags) { return hook_mkostemps(template, 0, flags); }
static int hook_mkstemps(char *template, int suffix) { return hook_mkostemps(template, suffix, 0); }
static int hook_mkstemp(char *template) { return hook_mkostemps(template, 0, 0); }

static char *hook_mkdtemp(char *template) {
  const char *path = template;
  if (!WITH_PRIVATE(AT_FDCWD, path, CREATE, NULL, REAL(mkdtemp)((char *)path))) return NULL;
  return complete_template(template, path, 0), template;
}

static FILE *hook_tmpfile(void) {
  return *private_folder ? fdopen(hook_open(P_tmpdir, O_RDWR | O_TMPFILE, 0600), "w+") : REAL(tmpfile)();
}

/* Gives a process that is no actor private files. */
void everyway_keep_files_private(const char *folder) { snprintf(private_folder, sizeof private_folder, "%s", folder); }

/* Makes the kernel refuse each write to a file that bypasses the hooks, in this process and all its descendants. This
   is a second line of defence, which needs version 2 of Landlock (Linux 5.19). Old headers lack its definitions. */
void everyway_forbid_direct_writes(void) {
  enum { CREATE_RULESET = 444, ADD_RULE = 445, RESTRICT_SELF = 446, ASK_VERSION = 1, PATH_BENEATH = 1 };
  enum { WRITE_FILE = 1 << 1, REMOVE_OR_MAKE = 0x1ff << 4, MOVE = 1 << 13, TRUNCATE = 1 << 14 };
  long version = syscall(CREATE_RULESET, NULL, 0, ASK_VERSION);
  if (version < 2) return;
  uint64_t writes = WRITE_FILE | REMOVE_OR_MAKE | MOVE | (version >= 3 ? TRUNCATE : 0);
  int rules = syscall(CREATE_RULESET, &writes, sizeof writes, 0);
  for (const char **folder = (const char *[]){"/dev", "/proc", (char *)page->folder, NULL}; *folder; folder++) {
    struct __attribute__((packed)) { uint64_t allowed; int32_t fd; } rule = {writes, raw_open(*folder, O_PATH, 0)};
    syscall(ADD_RULE, rules, PATH_BENEATH, &rule, 0);
    close(rule.fd);
  }
  prctl(PR_SET_NO_NEW_PRIVS, 1L, 0L, 0L, 0L);
  syscall(RESTRICT_SELF, rules, 0);
  close(rules);
}

/* Other names of the same functions, each with the hook that serves it. */
#define SYNONYMS(X) \
  X(open64, open) X(__open_2, open) X(__open64_2, open) X(openat64, openat) X(__openat_2, openat) X(__openat64_2, openat) \
  X(creat64, creat) X(fopen64, fopen) X(freopen64, freopen) X(stat64, stat) X(lstat64, lstat) X(fstatat64, fstatat) \
  X(__xstat64, __xstat) X(__lxstat64, __lxstat) X(__fxstatat64, __fxstatat) X(mkstemp64, mkstemp) X(mkostemp64, mkostemp) \
  X(mkstemps64, mkstemps) X(mkostemps64, mkostemps) X(tmpfile64, tmpfile)
#define FILE_HOOKS(X) \
  X(open) X(openat) X(creat) X(fopen) X(freopen) X(stat) X(lstat) X(fstatat) X(__xstat) X(__lxstat) X(__fxstatat) \
  X(readlink) X(readlinkat) X(opendir) X(fdopendir) X(getcwd) X(realpath) X(symlink) X(symlinkat) X(link) X(linkat) \
  X(unlink) X(unlinkat) X(rmdir) X(remove) X(rename) X(renameat) X(renameat2) X(mkstemp) X(mkostemp) X(mkstemps) \
  X(mkostemps) X(mkdtemp) X(tmpfile) PATH_FUNCTIONS(X) PATH_AT_FUNCTIONS(X)

/* Programs. Each loads this library too, whatever environment it is given. These hooks may run between vfork() and
   exec, so they use the stack only. */

static int has_hookable_segments(int fd, const ElfW(Ehdr) *file) {
  int uses_glibc = 0;
  for (int i = 0; i < file->e_phnum; i++) {
    ElfW(Phdr) segment;
    char content[512] = "";
    if (pread(fd, &segment, sizeof segment, file->e_phoff + i * sizeof segment) != sizeof segment) return 0;
    if (segment.p_type != PT_INTERP && segment.p_type != PT_NOTE) continue;
    size_t size = segment.p_filesz < sizeof content ? segment.p_filesz : sizeof content - 1;
    if (pread(fd, content, size, segment.p_offset) < 0) return 0;
    if (segment.p_type == PT_INTERP) uses_glibc = strstr(content, "/ld-linux") != NULL;
    else if (memmem(content, size, "\4\0\0\0Go\0", 8)) return 0; /* Go makes its system calls itself */
  }
  return uses_glibc;
}

/* Returns whether the hooks would work in a program. One that cannot be started at all is left to the kernel. */
static int is_hookable(const char *path, int scripts_left) {
  struct stat status;
  union { ElfW(Ehdr) file; char line[256]; } start = {.line = ""};
  if (access(path, X_OK) || stat(path, &status) || !S_ISREG(status.st_mode)) return 1;
  if ((status.st_mode & S_ISUID && status.st_uid != getuid()) || (status.st_mode & S_ISGID && status.st_gid != getgid()))
    return 0;
  int fd = open(path, O_RDONLY | O_CLOEXEC), result = fd >= 0 && read(fd, &start, sizeof start - 1) >= 0;
  if (!memcmp(start.line, ELFMAG, SELFMAG))
    result = start.file.e_ident[EI_CLASS] == ELFCLASS64 && has_hookable_segments(fd, &start.file);
  close(fd);
  if (memcmp(start.line, "#!", 2)) return result;
  char *interpreter = start.line + 2 + strspn(start.line + 2, " \t");
  interpreter[strcspn(interpreter, " \t\n")] = 0;
  return scripts_left && is_hookable(interpreter, scripts_left - 1);
}

/* Returns the file that execvp() would run. */
static const char *search_path(const char *name, char found[PATH_MAX]) {
  struct stat status;
  const char *folder = getenv("PATH") ? getenv("PATH") : "/bin:/usr/bin";
  for (int length; !strchr(name, '/'); folder += length + 1) {
    length = strcspn(folder, ":");
    snprintf(found, PATH_MAX, "%.*s%s%s", length, folder, length ? "/" : "", name);
    if (!access(found, X_OK) && !stat(found, &status) && S_ISREG(status.st_mode)) return found;
    if (!folder[length]) return "";
  }
  return name;
}

/* How to start a program: by posix_spawn() if `pid` is set, and otherwise by exec. */
struct launch { const char *name; int searches; char *const *arguments; pid_t *pid; const void *actions, *options; };

static int hook_execve(const char *, char *const[], char *const[]);
static int hook_execvpe(const char *, char *const[], char *const[]);
static int hook_posix_spawn(pid_t *, const char *, const void *, const void *, char *const[], char *const[]);
static int hook_posix_spawnp(pid_t *, const char *, const void *, const void *, char *const[], char *const[]);

static int launch_as_given(struct launch how, char *const *variables) {
  if (!how.pid) return (how.searches ? REAL(execvpe) : REAL(execve))(how.name, how.arguments, variables);
  return (how.searches ? REAL(posix_spawnp) : REAL(posix_spawn))(how.pid, how.name, how.actions, how.options,
                                                                 how.arguments, variables);
}

static int starts_with(const char *text, const char *start) { return !strncmp(text, start, strlen(start)); }

static int is_foreign_url(const char *text) {
  if (!strstr(text, "postgres://") && !strstr(text, "postgresql://") && !strstr(text, "postgresql+") &&
      !strstr(text, "redis://") && !strstr(text, "rediss://"))
    return 0;
  for (int route = 0; route < page->route_count; route++)
    if (strstr(text, (char *)page->routes[route].address)) return 0;
  return !page->folder[0] || !memmem(text, strlen(text), (char *)page->folder, strlen((char *)page->folder) - 1);
}

/* The test may run programs that cannot be guarded, such as docker, unless it points them to another server. */
static int names_foreign_server(char *const *arguments, char *const *variables) {
  for (; arguments && *arguments; arguments++)
    if (is_foreign_url(*arguments)) return 1;
  for (; variables && *variables; variables++)
    if ((starts_with(*variables, "DATABASE_URL=") || starts_with(*variables, "REDIS_URL=")) && is_foreign_url(*variables))
      return 1;
  return 0;
}

/* Under --races the project keeps its DATABASE_URL, or has it in a file such as .env. A program that cannot be
   redirected would follow it to the real server, so it gets the private URL from races/environment.py instead. */
static int launch_unguarded(struct launch how, const char *path, char *const *given) {
  size_t count = 0, kept = 0;
  char *private_url = NULL;
  for (; given && given[count]; count++)
    if (page->redirects && starts_with(given[count], "EVERYWAY_PRIVATE_DATABASE_URL="))
      private_url = given[count] + strlen("EVERYWAY_PRIVATE_");
  char *variables[count + 2];
  for (size_t i = 0; i < count; i++) {
    if (private_url && starts_with(given[i], "DATABASE_URL=")) {
      if (is_foreign_url(given[i])) continue;
      private_url = NULL;
    }
    variables[kept++] = given[i];
  }
  if (private_url) variables[kept++] = private_url;
  variables[kept] = NULL;
  if (names_foreign_server(how.arguments, variables)) return refuse(URL, path), how.pid ? EACCES : -1;
  return launch_as_given(how, variables);
}

static int launch(struct launch how, char *const *given) {
  if (role != ACTOR && role != HELPER && (role != TEST || page->guard != SOCKETS_AND_PROGRAMS))
    return launch_as_given(how, given);
  note_helper();
  char found[PATH_MAX];
  struct place program;
  if (strchr(how.name, '/') && private_path(AT_FDCWD, how.name, READ, &program) == program.copy) how.name = program.copy;
  const char *path = how.searches ? search_path(how.name, found) : how.name, *others = "";
  if (!is_hookable(path, 4) || access(library, R_OK)) {
    if (role != ACTOR) return launch_unguarded(how, path, given);
    /* ctypes.util.find_library() runs ldconfig, which only lists files. */
    if (!strcmp(path, "/sbin/ldconfig")) return launch_as_given(how, given);
    return refuse(PROGRAM, path), how.pid ? EACCES : -1;
  }
  size_t count = 0, kept = 0;
  while (given && given[count]) count++;
  char *variables[count + 5];
  int needs_hash_seed = role == ACTOR;
  for (size_t i = 0; i < count; i++) {
    needs_hash_seed &= !starts_with(given[i], "PYTHONHASHSEED=");
    if (starts_with(given[i], "LD_PRELOAD=")) others = given[i] + strlen("LD_PRELOAD=");
    else if (!starts_with(given[i], "EVERYWAY_LIVE_")) variables[kept++] = given[i];
  }
  char preload[sizeof "LD_PRELOAD=:" + strlen(others) + strlen(library)];
  sprintf(preload, strstr(others, library) ? "LD_PRELOAD=%s" : *others ? "LD_PRELOAD=%s:%s" : "LD_PRELOAD=%s%s", others, library);
  variables[kept++] = preload, variables[kept++] = page_variable, variables[kept++] = role_variable;
  if (needs_hash_seed) variables[kept++] = hash_seed_variable;
  variables[kept] = NULL;
  return launch_as_given(how, variables);
}

static int hook_execve(const char *path, char *const arguments[], char *const variables[]) {
  return launch((struct launch){path, 0, arguments}, variables);
}

static int hook_execvpe(const char *name, char *const arguments[], char *const variables[]) {
  return launch((struct launch){name, 1, arguments}, variables);
}

static int hook_execv(const char *path, char *const arguments[]) { return hook_execve(path, arguments, environ); }
static int hook_execvp(const char *name, char *const arguments[]) { return hook_execvpe(name, arguments, environ); }

static int hook_fexecve(int fd, char *const arguments[], char *const variables[]) {
  char path[32];
  if (role != ACTOR) return REAL(fexecve)(fd, arguments, variables);
  return snprintf(path, sizeof path, "/proc/self/fd/%d", fd), hook_execve(path, arguments, variables);
}

#define EXEC_WITH_LIST(name, searches, variables)                            \
  static int hook_##name(const char *path, char *first, ...) {              \
    va_list rest;                                                           \
    size_t count = 1;                                                       \
    for (va_start(rest, first); first && va_arg(rest, char *);) count++;    \
    va_end(rest);                                                           \
    char *arguments[count + 1];                                             \
    va_start(rest, first);                                                  \
    for (size_t i = 0; (arguments[i] = i ? va_arg(rest, char *) : first);) i++; \
    char *const *given = (variables);                                       \
    va_end(rest);                                                           \
    return launch((struct launch){path, searches, arguments}, given);       \
  }
EXEC_WITH_LIST(execl, 0, environ) EXEC_WITH_LIST(execlp, 1, environ) EXEC_WITH_LIST(execle, 0, va_arg(rest, char **))

static int hook_posix_spawn(pid_t *pid, const char *path, const void *actions, const void *options,
                            char *const arguments[], char *const variables[]) {
  return launch((struct launch){path, 0, arguments, pid ? pid : &(pid_t){0}, actions, options}, variables);
}

static int hook_posix_spawnp(pid_t *pid, const char *name, const void *actions, const void *options,
                             char *const arguments[], char *const variables[]) {
  return launch((struct launch){name, 1, arguments, pid ? pid : &(pid_t){0}, actions, options}, variables);
}

/* The C library's own would not call the hooks above. */
static int hook_system(const char *command) {
  pid_t pid;
  int status;
  if (!command || (role != ACTOR && (role != TEST || page->guard != SOCKETS_AND_PROGRAMS))) return REAL(system)(command);
  if (hook_posix_spawn(&pid, "/bin/sh", NULL, NULL, (char *[]){"sh", "-c", (char *)command, NULL}, environ)) return 127 << 8;
  while (hook_waitpid(pid, &status, 0) < 0)
    if (errno != EINTR) return -1;
  return status;
}

/* Installing the hooks. */

/* ctypes and cffi load libraries by their bare names, and then look up a function. */
static void *hook_dlsym(void *handle, const char *name) {
  if (handle != RTLD_NEXT && handle != RTLD_DEFAULT) everyway_patch();
  return dlsym(handle, name); /* a tail call: the result depends on the caller's address */
}

static void *hook_dlopen(const char *path, int flags) {
  /* A tail call: the search for a bare name depends on the caller's address. */
  if (!path || !strchr(path, '/')) return REAL(dlopen)(path, flags);
  void *handle = REAL(dlopen)(path, flags);
  if (handle) everyway_patch();
  return handle;
}

#define COMMON_HOOKS(X) \
  X(sigtimedwait) X(getitimer) X(setitimer) X(alarm) X(timer_create) X(timerfd_settime) \
  X(clock_gettime) X(gettimeofday) X(time) X(poll) X(__poll_chk) X(ppoll) X(epoll_pwait) X(epoll_wait) X(select) \
  X(clock_nanosleep) X(nanosleep) X(usleep) X(sem_clockwait) X(sem_timedwait) X(getrandom) X(getentropy) \
  X(connect) X(getaddrinfo) X(setsockopt) X(sendto) X(send) X(sendmsg) X(write) X(writev) X(getloadavg) \
  X(getpid) X(getppid) X(getpgid) X(getpgrp) X(getsid) X(setpgid) X(kill) X(killpg) X(wait) X(waitpid) X(wait3) \
  X(wait4) X(waitid) X(execve) X(execvpe) X(execv) X(execvp) X(fexecve) X(execl) X(execlp) X(execle) X(posix_spawn) \
  X(posix_spawnp)
#define EXPORT_AS(name, hook) extern __typeof__(hook_##hook) export_##name __asm__(#name) __attribute__((alias("hook_" #hook)));
#define ENTRY_AS(name, hook) {#name, hook_##hook},
#define EXPORT(name, ...) EXPORT_AS(name, name)
#define ENTRY(name, ...) ENTRY_AS(name, name)

COMMON_HOOKS(EXPORT) EXPORT(RAND_bytes) FILE_HOOKS(EXPORT) SYNONYMS(EXPORT_AS)

static const struct { const char *name; void *hook; } patches[] = {
  COMMON_HOOKS(ENTRY) ENTRY(fork) ENTRY(pthread_create) ENTRY(system) ENTRY(syscall) ENTRY(dlopen)
  ENTRY(dlsym) FILE_HOOKS(ENTRY) SYNONYMS(ENTRY_AS)
};

/* The last type is a pointer in the data, as in SQLite's table of system calls. */
#if defined(__x86_64__)
#define IS_IMPORT(type) ((type) == R_X86_64_JUMP_SLOT || (type) == R_X86_64_GLOB_DAT || (type) == R_X86_64_64)
#elif defined(__aarch64__)
#define IS_IMPORT(type) ((type) == R_AARCH64_JUMP_SLOT || (type) == R_AARCH64_GLOB_DAT || (type) == R_AARCH64_ABS64)
#else
#define IS_IMPORT(type) 0 /* shim.py refuses other processors */
#endif

static void patch_relocations(uintptr_t base, const ElfW(Rela) *entry, size_t bytes, const ElfW(Sym) *symbols, const char *names) {
  uintptr_t page_bytes = sysconf(_SC_PAGESIZE);
  for (size_t left = entry ? bytes / sizeof *entry : 0; left--; entry++) {
    const ElfW(Sym) *symbol = &symbols[ELF64_R_SYM(entry->r_info)];
    if (!IS_IMPORT(ELF64_R_TYPE(entry->r_info)) || symbol->st_shndx != SHN_UNDEF) continue;
    void **slot = (void **)(base + entry->r_offset);
    for (size_t i = 0; i < sizeof patches / sizeof *patches; i++)
      if (!strcmp(names + symbol->st_name, patches[i].name) && *slot != patches[i].hook &&
          !mprotect((void *)((uintptr_t)slot & -page_bytes), page_bytes, PROT_READ | PROT_WRITE))
        *slot = patches[i].hook;
  }
}

static int patch_object(struct dl_phdr_info *object, size_t size, void *skip) {
  if (*(size_t *)skip) return --*(size_t *)skip, 0;
  for (const ElfW(Phdr) *header = object->dlpi_phdr; header < object->dlpi_phdr + object->dlpi_phnum; header++) {
    const ElfW(Dyn) *entry = (void *)(object->dlpi_addr + header->p_vaddr);
    if (header->p_type != PT_DYNAMIC || entry == _DYNAMIC) continue;
    uintptr_t values[DT_NUM] = {0};
    for (; entry->d_tag != DT_NULL; entry++)
      if (entry->d_tag >= 0 && entry->d_tag < DT_NUM) values[entry->d_tag] = entry->d_un.d_val;
    void *symbols = (void *)values[DT_SYMTAB], *names = (void *)values[DT_STRTAB];
    patch_relocations(object->dlpi_addr, (void *)values[DT_JMPREL], values[DT_PLTRELSZ], symbols, names);
    patch_relocations(object->dlpi_addr, (void *)values[DT_RELA], values[DT_RELASZ], symbols, names);
  }
  return 0;
}

struct census { size_t objects; unsigned long long unloads; };

static int count_object(struct dl_phdr_info *object, size_t size, void *census) {
  ((struct census *)census)->objects++;
  ((struct census *)census)->unloads = object->dlpi_subs;
  return 0;
}

/* Hooks the objects that were loaded since the last call. They are at the end of the list, unless one was unloaded. */
void everyway_patch(void) {
  static struct census patched;
  struct census loaded = {0};
  dl_iterate_phdr(count_object, &loaded);
  size_t skip = loaded.unloads == patched.unloads ? patched.objects : 0;
  dl_iterate_phdr(patch_object, &skip);
  patched = loaded;
}

/* Roles. */

static void count_fork(void) { forks++; }

static void reseed_child(void) { entropy = mix(entropy + forks); }

/* Gives this process a role and the page in the file at `path`. Returns 0, or -1 if the file cannot be mapped. */
int everyway_attach(const char *path, int new_role, uint64_t seed) {
  int fd = open(path, O_RDWR);
  void *mapped = mmap(NULL, sizeof *page, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
  close(fd);
  static struct page ended = {.test_pid = -1}; /* a helper may outlive its session, and then has no server at all */
  if (mapped == MAP_FAILED && new_role != HELPER) return -1;
  page = mapped == MAP_FAILED ? &ended : mapped;
  role = new_role;
  if (role == ACTOR) everyway_keep_files_private((char *)page->files);
  snprintf(page_variable, sizeof page_variable, "EVERYWAY_LIVE_PAGE=%s", path);
  snprintf(role_variable, sizeof role_variable, role == ACTOR ? "EVERYWAY_LIVE_SEED=%lu" : "EVERYWAY_LIVE_HELPER=1", seed);
  snprintf(hash_seed_variable, sizeof hash_seed_variable, "PYTHONHASHSEED=%u", (unsigned)mix(seed));
  if (role == HELPER) return 0;
  int earlier = __sync_fetch_and_add(&page->attached, 1);
  if (role == ACTOR) {
    entropy = mix(seed + earlier); /* each program that an actor starts gets other numbers */
    sigaction(WAKE_SIGNAL, &(struct sigaction){.sa_handler = handle_wake_signal}, NULL);
    static int counts_forks; /* a new interpreter attaches for its import, and each of its forks again */
    if (!counts_forks) pthread_atfork(count_fork, NULL, reseed_child);
    counts_forks = 1, forks = 0;
  }
  return 0;
}

void everyway_name_library(const char *path) { snprintf(library, sizeof library, "%s", path); }

void everyway_virtualize_pid(void) {
  page->first_pid = FIRST_VIRTUAL_PID + mix(entropy) % 1000000;
  page->pids[page->pid_count++] = real_pid();
  virtualizes_forks = 1;
}

void everyway_watch_sends(void (*callback)(int)) { on_send = callback; }
void everyway_watch_sleeps(void (*callback)(int64_t)) { on_sleep = callback; }
void everyway_watch_connections(void (*callback)(int), int log) { on_connect = callback, log_descriptor = log; }

__attribute__((constructor)) static void attach_from_environment(void) {
  const char *path = getenv("EVERYWAY_LIVE_PAGE"), *seed = getenv("EVERYWAY_LIVE_SEED");
  Dl_info self;
  if (dladdr(&page, &self)) everyway_name_library(self.dli_fname);
  if (path && getenv("EVERYWAY_LIVE_HELPER")) everyway_attach(path, HELPER, 0);
  else if (path && everyway_attach(path, seed ? ACTOR : SERVER, seed ? strtoull(seed, NULL, 10) : 0)) abort();
}

/* The fork server. Returns only in a new child, with the connection that asked for it. The loop is in C so that
   every child starts with the same Python heap, and so with the same order of sets that hold objects. */
int everyway_serve_forks(int listener, int acceptors) {
  signal(SIGCHLD, SIG_IGN);
  while (--acceptors > 0 && fork()) {}
  prctl(PR_SET_PDEATHSIG, SIGKILL);
  for (;;) {
    int connection = accept4(listener, NULL, NULL, SOCK_CLOEXEC);
    if (connection < 0 && errno != EINTR) _exit(1);
    if (connection >= 0 && !fork()) {
      prctl(PR_SET_PDEATHSIG, SIGKILL);
      prctl(PR_SET_CHILD_SUBREAPER, 1); /* so that the scheduler finds all descendants */
      setsid();
      signal(SIGCHLD, SIG_DFL);
      close(listener);
      return connection;
    }
    close(connection);
  }
}
