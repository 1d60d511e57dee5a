# The Puma app of waiting.py. It serves /sleep/MS and /compute/MS.
cpu_ms = -> { Process.clock_gettime(Process::CLOCK_PROCESS_CPUTIME_ID, :float_millisecond) }

run lambda { |env|
  _, kind, ms = env["PATH_INFO"].split("/")
  if kind == "sleep"
    sleep ms.to_f / 1000
  else
    finish = cpu_ms.call + ms.to_f
    nil while cpu_ms.call < finish
  end
  [200, {"X-Worker" => Process.pid.to_s}, ["hello\n"]]
}
