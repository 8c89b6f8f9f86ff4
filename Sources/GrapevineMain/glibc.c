// Lets the program start on glibc 2.34, as in RHEL 9 and Amazon Linux 2023.
//
// Swift's static libraries mention hypotf, which glibc 2.35 has given a new symbol version. The
// squares of two floats can't overflow a double.
float hypotf(float x, float y) {
  if (__builtin_isinf(x) || __builtin_isinf(y)) return __builtin_inff();
  return (float)__builtin_sqrt((double)x * x + (double)y * y);
}
