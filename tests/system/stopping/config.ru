# A response in two pieces, for Puma.
run lambda { |env|
  body = Enumerator.new do |out|
    if env["PATH_INFO"] == "/stream"
      out << "first"
      sleep 0.05 until File.exist?("finish")
    end
    out << "the end"
  end
  [200, {}, body]
}
