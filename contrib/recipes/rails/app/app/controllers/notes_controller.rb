class NotesController < ActionController::API
  def index
    render json: Note.last(20)
  end

  def create
    note = Note.create!(text: params.require(:text))
    CountWordsJob.perform_later(note)
    render json: note, status: :created
  end
end
