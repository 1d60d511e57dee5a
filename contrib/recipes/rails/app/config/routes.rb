Rails.application.routes.draw do
  resources :notes, only: %i[index create]

  get "/livez", to: proc { [200, {}, ["ok\n"]] }
  get "/readyz", to: proc {
    ActiveRecord::Base.connection.select_value("SELECT 1")
    [200, {}, ["ok\n"]]
  }
end
